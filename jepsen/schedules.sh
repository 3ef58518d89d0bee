#!/usr/bin/env bash
# Plays the whole series of partition tests: one schedule for each seed, over all topologies and faults. Of every ten seeds, one has the
# race detector, one real Kafka, PostgreSQL, S3 and Valkey, one proxies, one TLS, one an upgrade from a4078d4, and one a shared table that fails over.
#
#   jepsen/schedules.sh [FIRST [LAST]]   seeds 1 to 300 if none are named; about three hours, or less with PARALLEL=N
#
# It needs a C compiler, Java, Maven, PostgreSQL and Valkey. It exits as the worst of its parts: 1 for a violation, 2 for undecided.
# jepsen/README.md is the manual.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
first=${1:-1} last=${2:-${1:-300}}
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
trap 'exit 2' INT TERM
go build -o "$bin/" ./jepsen ./cmd/watershed || exit 2

seeds=$((last - first + 1))
tenth=$((seeds / 10)) worst=0
# play N FLAG...: plays the next N seeds.
play() {
  local status=0
  [ "$1" -gt 0 ] || return 0
  "$bin/jepsen" --seed "$first" --schedules "$1" --parallel "${PARALLEL:-1}" --keep-going "${@:2}" || status=$?
  first=$((first + $1))
  if [ $status != 0 ] && [ $worst != 1 ]; then worst=$status; fi
}

play $((seeds - 6 * tenth)) --watershed "$bin/watershed"
play $tenth --watershed "$bin/watershed" --proxies
play $tenth --watershed "$bin/watershed" --tls
play $tenth --watershed "$bin/watershed" --servers kafka,postgres,s3,valkey
play $tenth --race
if [ $tenth -gt 0 ]; then
  mkdir "$bin/old"
  git archive a4078d4 | tar -x -C "$bin/old" && go build -C "$bin/old" -o "$bin/old/released" ./cmd/watershed || exit $((worst == 1 ? 1 : 2))
  play $tenth --watershed "$bin/watershed" --from "$bin/old/released"
fi
play $tenth --watershed "$bin/watershed" --servers postgres --workload database --topology 2x1w --nemesis region-loss,takeover,flip,kill,partition
exit $worst
