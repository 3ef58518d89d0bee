#!/usr/bin/env bash
# Takes the measurements of bench/RESULTS.md for the commit that is checked out, one at a time. That needs about 70 minutes, an idle
# machine, Java, Maven, and the databases of `eval "$(.ci/tools postgresql mysql)"`.
#
#   bench/results.sh DIR [NAME...]   all measurements, or those that are named
#
# Each prints its tables into DIR/NAME.md, and its progress into DIR/NAME.log. One whose tables are there is skipped, so a run resumes.
# Use a new DIR for each commit.
set -euo pipefail
case ${1:--h} in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;; esac
mkdir -p "$1"
out=$(cd "$1" && pwd)
shift
cd "$(dirname "$0")/.."
source .ci/flags.sh

bench() { "$out/bench" "$1" --watershed "$out/watershed" "${@:2}"; }
failover() { bench failover --shards 32 --rows 500 "$@"; }
latency() { bench latency --nodes 3 --shards 32 --duration 5s "$@"; }
nexmark() { bench peers --least-rounds 4 --most-rounds 4 "$@"; }

measure() {
  case $1 in
  live) bench sustain --jobs aggregate,tables --flink rocksdb ;;
  small) bench sustain --jobs small --flink none ;;
  topics) failover --queries 0 --partial auto,3s --deaths 5 --from every-region --faults freeze,cut,kill ;;
  tables) failover --queries 0 --partial auto,3s --deaths 5 --from "" --tables postgres,mysql --faults kill,hang ;;
  latency) latency --rates 10,1000 ;;
  nexmark) nexmark --flink heap --queries q0,q1,q2,q3,q5,q7,q8,q10,q11,q12,q13,q14,q20,q21,q22 ;;
  mini-batch) nexmark --flink heap-mini-batch --queries q4,q6,q9,q15,q16,q17,q18,q19 ;;
  queries) failover --queries 10s --partial auto --deaths 0 --from every-region ;;
  consistent) latency --consistent --flink none --rates 1000 --jobs aggregate,tables,top-n,star ;;
  loss) bench loss --fault kill --kills 0 --probes 12 --shards 32 ;;
  flip) bench flip --rounds 1 --shards 32 --nodes 3 ;;
  steady) bench steady --shards 32 --rounds 1 ;;
  windows) bench sustain --jobs hopping,over,distinct,interval ;;
  overload) bench/overload.sh "$out/watershed" ;;
  large) bench sustain --jobs large --flink none ;;
  *) echo "there is no such measurement; see $0" >&2 && return 2 ;;
  esac
}

[ $# -gt 0 ] || set -- live small topics tables latency nexmark mini-batch queries consistent loss flip steady windows overload large
go build -o "$out/" ./cmd/watershed ./bench
status=0
for name; do
  [ ! -e "$out/$name.md" ] || continue
  began=$SECONDS
  if measure "$name" >"$out/$name.part" 2>"$out/$name.log"; then
    mv "$out/$name.part" "$out/$name.md"
    echo "$name took $((SECONDS - began)) s"
  else
    echo "FAILED: $name: $(tail -1 "$out/$name.log")"
    status=1
  fi
done
exit $status
