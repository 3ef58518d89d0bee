#!/usr/bin/env bash
# The long series of sinks, of which the suite runs a sample. A job writes to its sinks while nodes, leaders, the broker and the sinks'
# servers are killed with SIGKILL in turn, at random moments. Each sink must hold each version of a row once, and last the oracle's.
#
#   jepsen/sinks.sh [--kills N] [--sinks LIST] [--seed N]
#
#   --kills N     how many processes are killed in all (default 200)
#   --sinks LIST  the sinks besides Kafka, separated by commas; kafka for no other (default: all that can run here:
#                 postgres, postgres-upsert, bucket, folder, webhook, valkey)
#   --seed N      decides events and victims, not when things happen (default: of the clock)
#
# It needs Java 17 and Maven, for a real broker. WATERSHED_BINARY says what is tried, as for all of jepsen/e2e.
# Exit status 75 says that all tests passed, but some were left out; the last lines say what is missing.
set -euo pipefail
cd "$(dirname "$0")/.."

bad() {
  echo "sinks.sh: $*; see --help" >&2
  exit 2
}

kills=200 seed=$(date +%s)
while [ $# -gt 0 ]; do
  case $1 in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;; esac
  [ $# -gt 1 ] || bad "$1 is no option, or lacks its value"
  case $1 in
    --kills) kills=$2 ;;
    --sinks) export WATERSHED_SINKS=$2 ;;
    --seed) seed=$2 ;;
    *) bad "$1 is no option" ;;
  esac
  shift 2
done
for n in "$kills" "$seed"; do
  [[ $n =~ ^[1-9][0-9]*$ ]] || bad "$n is no number above 0"
done
for tool in java mvn; do
  command -v $tool >/dev/null || bad "$tool is not installed"
done

echo "$kills kills, seed $seed"
CI_SHORT='' WATERSHED_REAL_KAFKA=1 WATERSHED_SINK_KILLS=$kills WATERSHED_SINK_SEED=$seed \
  exec jepsen/leftout.sh go test -count=1 -v -timeout $((15 + kills))m -run '^TestEverySinkGetsEachRowVersionOnceThroughKills$' ./jepsen/e2e
