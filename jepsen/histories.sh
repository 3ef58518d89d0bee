#!/usr/bin/env bash
# The partition tests of owned tables alone: linearizable histories, and every acknowledged value accounted for.
# jepsen/README.md describes the command that this script calls.
#
#   jepsen/histories.sh [--runs N | --for TIME] [--variants LIST] [--rounds N] [--seed N] [--keep DIR]
#   jepsen/histories.sh --check FILE...
#
#   --runs N         that many schedules (default 7)
#   --for TIME       as many as begin within a time, such as 45m or 8h; with --runs no more than that
#   --variants LIST  the topologies (default all): plain is 3x1, nodes 3x3, witness 2x1w. The seed chooses the round trip between
#                    regions, so 50ms means plain, and witness-50ms witness
#   --rounds N       the faults of a schedule go on for N times 10 seconds (default 2)
#   --values N       has no effect: values are written for as long as a schedule lasts
#   --seed N         of the first schedule (default random)
#   --keep DIR       for the report, and the logs and histories of what fails (default histories-found)
#   --check FILE     decides about a history that was kept
#
# WATERSHED_BINARY names the build to test, or WATERSHED_BUILD_FLAGS how to make it. Exit status 1 for a violation, 2 if undecided.
set -uo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh

bad() {
  echo "histories.sh: $*; see --help" >&2
  exit 2
}

check() {
  local status=0
  for file in "$@"; do
    WATERSHED_HISTORY_FILE=$(realpath "$file") go test -count=1 -run '^TestTheHistoryNamedInTheEnvironmentIsLinearizable$' -v ./jepsen/internal/linear |
      grep -v '^=== ' || status=1
  done
  exit $status
}

args=(--workload owned,ledger --keep-going --out histories-found) bounded=''
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;;
    --check) shift && check "$@" ;;
  esac
  [ $# -gt 1 ] || bad "$1 is no option, or lacks its value"
  case $1 in
    --runs) args+=(--schedules "$2") bounded=yes ;;
    --for) args+=(--for "$(sed -E 's/^[0-9]+$/&s/' <<<"$2")") bounded=yes ;;
    --variants) args+=(--topology "$(sed -E 's/witness(-[0-9]+ms)?/2x1w/g; s/plain|[0-9]+ms/3x1/g; s/nodes/3x3/g' <<<"$2")") ;;
    --rounds) [[ $2 =~ ^[1-9][0-9]*$ ]] || bad "$2 is no number above 0"; args+=(--length "${2}0s") ;;
    --values) ;;
    --seed) args+=(--seed "$2") ;;
    --keep) args+=(--out "$2") ;;
    *) bad "$1 is no option" ;;
  esac
  shift 2
done
[ -n "$bounded" ] || args+=(--schedules 7)

if [ -z "${WATERSHED_BINARY:-}" ] && [ -n "${WATERSHED_BUILD_FLAGS:-}" ]; then
  work=$(mktemp -d) && WATERSHED_BINARY=$work/watershed
  trap 'rm -rf "$work"' EXIT
  [[ $WATERSHED_BUILD_FLAGS != *-race* ]] || export CGO_ENABLED=1
  # shellcheck disable=SC2086 # a list of flags
  go build -o "$WATERSHED_BINARY" $WATERSHED_BUILD_FLAGS ./cmd/watershed || exit 1
fi
go tool jepsen "${args[@]}" ${WATERSHED_BINARY:+--watershed "$WATERSHED_BINARY"}
