#!/usr/bin/env bash
# The long series of owned tables, of which the suite runs a sample: linearizable histories through flips, kills, pauses and cuts, and
# every acknowledged value accounted for through forced takeovers.
#
#   jepsen/histories.sh [--runs N | --for TIME] [--variants LIST] [--rounds N] [--values N] [--seed N] [--keep DIR]
#   jepsen/histories.sh --check FILE...
#
#   --runs N         that many runs (default: each variant once)
#   --for TIME       as many as begin within a time, such as 45m or 8h; with --runs no more than that
#   --variants LIST  which ones, in turn (default: all, plain,10ms,50ms,150ms,nodes,witness,witness-50ms): a time is the round trip
#                    between regions, nodes means three a region, of which single ones are killed too, witness two regions and one
#   --rounds N       how often each fault is made in a run (default 2)
#   --values N       how many values are acknowledged through a forced takeover (default 5000)
#   --seed N         of the first run; it decides the choices, not when things happen (default: of the clock)
#   --keep DIR       for the logs of runs that failed, and histories that no single copy could have given, as operations and as a
#                    picture (default histories-found)
#   --check FILE     decides about a history that was kept
#
# WATERSHED_BINARY and WATERSHED_BUILD_FLAGS say what is tried, as for all of jepsen/e2e. Exit status 1 if a run failed.
set -uo pipefail
cd "$(dirname "$0")/.."
root=$PWD

usage() {
  sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
  exit "$1"
}
bad() {
  echo "histories.sh: $*; see --help" >&2
  exit 2
}

# seconds TIME: of 90, 90s, 45m or 8h.
seconds() {
  [[ $1 =~ ^([0-9]+)([smh]?)$ ]] || bad "--for $1 is no time such as 45m"
  case ${BASH_REMATCH[2]} in
    m) echo $((BASH_REMATCH[1] * 60)) ;;
    h) echo $((BASH_REMATCH[1] * 3600)) ;;
    *) echo "${BASH_REMATCH[1]}" ;;
  esac
}

check() {
  local status=0
  for file in "$@"; do
    WATERSHED_HISTORY_FILE=$(realpath "$file") go test -count=1 -run '^TestTheHistoryNamedInTheEnvironmentIsLinearizable$' -v ./jepsen/internal/linear | grep -v '^=== ' || status=1
  done
  exit $status
}

runs='' within='' variants=plain,10ms,50ms,150ms,nodes,witness,witness-50ms rounds=2 values=5000 first=$(date +%s) keep=$root/histories-found
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) usage 0 ;;
    --check) shift && check "$@" ;;
  esac
  [ $# -gt 1 ] || bad "$1 is no option, or lacks its value"
  case $1 in
    --runs) runs=$2 ;;
    --for) within=$(seconds "$2") || exit 2 ;;
    --variants) variants=$2 ;;
    --rounds) rounds=$2 ;;
    --values) values=$2 ;;
    --seed) first=$2 ;;
    --keep) keep=$(realpath -m "$2") ;;
    *) bad "$1 is no option" ;;
  esac
  shift 2
done
for n in "${runs:-1}" "$rounds" "$values" "$first"; do
  [[ $n =~ ^[1-9][0-9]*$ ]] || bad "$n is no number above 0"
done
IFS=, read -ra variants <<<"$variants"
for v in "${variants[@]}"; do
  [[ $v =~ ^(plain|nodes|(witness-)?[0-9]+ms|witness)$ ]] || bad "$v is no variant"
done
[ -n "$runs$within" ] || runs=${#variants[@]}

work=$(mktemp -d)
child='' log='' began=$SECONDS count=0 failed=()
declare -A of operations unknown
finish() {
  trap - INT TERM
  if [ -n "$child" ]; then kill "$child" 2>/dev/null && wait "$child"; rm -f "$log"; count=$((count - 1)); fi
  rm -rf "$work"
  [ $count -gt 0 ] || exit 1
  printf '\n%-14s %5s %11s %8s\n' variant runs operations unknown
  for v in $(printf '%s\n' "${!of[@]}" | sort -V); do
    printf '%-14s %5d %11d %8d\n' "$v" "${of[$v]}" "${operations[$v]}" "${unknown[$v]}"
  done
  echo "$count runs in $(((SECONDS - began) / 60)) min, ${#failed[@]} failed"
  [ ${#failed[@]} = 0 ] && exit "$1"
  printf '  %s\n' "${failed[@]}"
  exit 1
}
trap 'finish 130' INT TERM

echo "building"
if [ -z "${WATERSHED_BINARY:-}" ]; then
  # shellcheck disable=SC2086 # a list of flags
  go build -o "$work/watershed" ${WATERSHED_BUILD_FLAGS:-} ./cmd/watershed || finish 1
  export WATERSHED_BINARY=$work/watershed
fi
WATERSHED_BINARY=$(realpath "$WATERSHED_BINARY") || finish 1
go test -c -o "$work/e2e.test" ./jepsen/e2e || finish 1
mkdir -p "$keep" || finish 1
export WATERSHED_HISTORY_DIR=$keep WATERSHED_HISTORY_ROUNDS=$rounds WATERSHED_LEDGER_VALUES=$values

# sum PATTERN FILE: of all numbers that the group in the pattern takes from a line.
sum() { sed -nE "s/.*$1.*/\\1/p" "$2" | awk '{ n += $1 } END { print n + 0 }'; }

# run VARIANT SEED: one run, with its log in the folder that keeps them until it has succeeded.
run() {
  log=$keep/$1-$2.log
  local start=$SECONDS delay nodes='' witness=''
  delay=$(grep -oE '[0-9]+ms' <<<"$1")
  [ "$1" = nodes ] && nodes=3
  [[ $1 = witness* ]] && witness=1
  (cd jepsen/e2e && WATERSHED_HISTORY_SEED=$2 WATERSHED_HISTORY_DELAY=$delay WATERSHED_HISTORY_NODES=$nodes WATERSHED_HISTORY_WITNESS=$witness \
    exec "$work/e2e.test" -test.v -test.timeout $((15 + 10 * rounds))m \
    -test.run '^(TestOwnedTablesAreLinearizable|TestEveryAcknowledgedValueIsAccountedFor)$') >"$log" 2>&1 &
  child=$!
  wait $child
  local status=$?
  child=''
  local n m values lost
  n=$(sum ': ([0-9]+) operations' "$log") m=$(sum 'unknown:([0-9]+)' "$log")
  values=$(sum ' ([0-9]+) values were acknowledged' "$log") lost=$(sum ' ([0-9]+) writes are in the ledger' "$log")
  of[$1]=$((${of[$1]:-0} + 1)) operations[$1]=$((${operations[$1]:-0} + n)) unknown[$1]=$((${unknown[$1]:-0} + m))
  echo "$n operations, $m unknown; $values values, $lost in the ledger; $((SECONDS - start)) s"
  if [ $status = 0 ]; then
    rm "$log"
    return
  fi
  grep -E '^ *[a-z_]+_test\.go:[0-9]+: .*(linearizable|waited|failed|wrong|lost)|^panic' "$log" | cut -c1-300 | head -5
  echo "  FAILED: $log; again: jepsen/histories.sh --runs 1 --variants $1 --rounds $rounds --values $WATERSHED_LEDGER_VALUES --seed $2"
  failed+=("$log")
}

# more says whether another run is to begin.
more() {
  if [ -n "$within" ] && [ $((SECONDS - began)) -ge "$within" ]; then return 1; fi
  [ -z "$runs" ] || [ $count -lt "$runs" ]
}

{ # read whole, so that a new version of this file does no harm to a night's run
  while more; do
    variant=${variants[$((count % ${#variants[@]}))]} seed=$((first + count))
    count=$((count + 1))
    printf '%s %s %s, seed %s: ' "$(date -u +%T)" "$count${runs:+/$runs}" "$variant" "$seed"
    run "$variant" "$seed"
  done
  finish 0
}
