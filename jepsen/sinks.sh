#!/usr/bin/env bash
# The partition tests of sinks alone, while nodes, leaders, the broker and the sinks' servers are killed with SIGKILL in turn.
# jepsen/README.md describes the command that this script calls.
#
#   jepsen/sinks.sh [--kills N] [--sinks LIST] [--seed N]
#
#   --kills N     how many processes are killed in all (default 200)
#   --sinks LIST  some of postgres, bucket and valkey, separated by commas (default all); kafka for none of them.
#                 Kafka, a folder and a webhook always get rows
#   --seed N      decides events, victims and moments (default: of the clock)
#
# It needs Java 25 and Maven, for a real broker. WATERSHED_BINARY names the build to test, and WATERSHED_JEPSEN a build of ./jepsen.
# Exit status 1 for a violation, 2 if undecided.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh

bad() {
  echo "sinks.sh: $*; see --help" >&2
  exit 2
}

kills=200 sinks=postgres,bucket,valkey seed=$(date +%s)
while [ $# -gt 0 ]; do
  case $1 in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;; esac
  [ $# -gt 1 ] || bad "$1 is no option, or lacks its value"
  case $1 in
    --kills) kills=$2 ;;
    --sinks) sinks=$2 ;;
    --seed) seed=$2 ;;
    *) bad "$1 is no option" ;;
  esac
  shift 2
done
for n in "$kills" "$seed"; do
  [[ $n =~ ^[1-9][0-9]*$ ]] || bad "$n is no number above 0"
done

servers=kafka
victims=(node owner/leader)
for sink in ${sinks//,/ }; do
  case $sink in
    kafka | folder | webhook) continue ;;
    postgres | postgres-upsert) server=postgres ;;
    bucket) server=s3 ;;
    valkey) server=valkey ;;
    *) bad "$sink is no sink" ;;
  esac
  [[ $servers == *$server* ]] || servers+=", $server"
  victims+=("$server")
done
victims+=(owner/kafka) # last, since it takes longest to come back

schedule() {
  printf '%s\n' "seed: $seed" "topology: 1x3" "servers: [$servers]" "workloads: [sinks]" "size: {shards: 3, rate: 20}" "steps:"
  RANDOM=$seed
  local ms=0 i on fault
  for ((i = 0; i < kills; i++)); do
    ms=$((ms + 2500 + RANDOM % 1000))
    on=${victims[i % ${#victims[@]}]}
    case $on in
      node) fault=kill on=us-east/$((1 + RANDOM % 3)) ;;
      */leader) fault=kill ;;
      *) fault=kill-server ;;
    esac
    echo "  - {at: ${ms}ms, fault: $fault, on: [$on], for: 200ms}"
    [[ $on != */kafka ]] || ms=$((ms + 8000)) # so that the next kill meets rows on their way
  done
  echo "length: $((ms + 2000))ms"
}

file=$(mktemp)
trap 'rm -f "$file"' EXIT
schedule >"$file"
tester=(go tool jepsen)
[ -z "${WATERSHED_JEPSEN:-}" ] || tester=("$WATERSHED_JEPSEN")
"${tester[@]}" --schedule "$file" --shrink 0 ${WATERSHED_BINARY:+--watershed "$WATERSHED_BINARY"}
