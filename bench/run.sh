#!/usr/bin/env bash
# Measures Watershed on this machine and prints Markdown tables: `watershed run` beside a hand-written scan of the same
# files, then one region of three nodes fed from an embedded Kafka, and what the
# loss of a node costs it. bench/RESULTS.md says what they mean.
# Usage: bench/run.sh [run|region|loss|stop|shards|reads|share|replay|restart|checkpoint|soak|week|large|watchers|emit|flip|failover|peers|latency|sustain|many|sizing|steady|wan|all], with EVENTS, ROUNDS, REGION_EVENTS, REGION_ROUNDS, LIVE, KILLS,
# CHECKPOINT_EVENTS, CHECKPOINT_KEYS, CHECKPOINT_PAD and RESTART from the environment.
# Exit status 75 says that a measurement was left out for want of its data.
set -euo pipefail
cd "$(dirname "$0")/.."
what=${1:-all} left_out=
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
source .ci/flags.sh
go build -o "$dir/" ./cmd/watershed ./bench

run() {
  local wiki=../shared/data/wiki-edits.jsonl.gz files=()
  "$dir/bench" gen --events "${EVENTS:-5000000}" --out "$dir/rides.jsonl"
  "$dir/bench" gen --events "${EVENTS:-5000000}" --format csv --out "$dir/rides.csv"
  if [ -e "$wiki" ]; then
    zcat "$wiki" >"$dir/wiki.jsonl"
    files=(--wiki "$wiki" --wiki-plain "$dir/wiki.jsonl")
  else
    left_out="the wiki's edits: there is no $wiki"
  fi
  "$dir/bench" run --watershed "$dir/watershed" --rounds "${ROUNDS:-5}" "${files[@]}" \
    --rides "$dir/rides.jsonl" --rides-csv "$dir/rides.csv"
}

region() {
  "$dir/bench" region --watershed "$dir/watershed" --events "${REGION_EVENTS:-2000000}" \
    --rounds "${REGION_ROUNDS:-3}" --live "${LIVE:-30s}"
}

loss() {
  for fault in kill pause stop; do
    "$dir/bench" loss --watershed "$dir/watershed" --fault $fault --kills "${KILLS:-30}" --probes "${KILLS:-30}"
  done
}

stop() { # how long a shard takes no write while a node is stopped in an orderly way
  "$dir/bench" loss --watershed "$dir/watershed" --fault stop --kills "${KILLS:-24}" --probes 0 --rate "${RATE:-1000}" --shards 16
}

shards() {
  for n in 1 2 4 8 16; do
    "$dir/bench" region --watershed "$dir/watershed" --shards $n --events "${REGION_EVENTS:-2000000}" \
      --rounds "${REGION_ROUNDS:-3}" --live 0s --idle 5s
  done
}

reads() {
  "$dir/bench" reads --watershed "$dir/watershed"
}

replay() {
  "$dir/bench" replay --watershed "$dir/watershed"
}

restart() { # RESTART="--events 8000 --keys 8000 --pad 6000 --bulk 5 --rounds 2" for 5 GB on each of three nodes
  # shellcheck disable=SC2086 # flags
  "$dir/bench" restart --watershed "$dir/watershed" ${RESTART:-}
}

checkpoint() {
  "$dir/bench" checkpoint --watershed "$dir/watershed" --events "${CHECKPOINT_EVENTS:-2000000}" --keys "${CHECKPOINT_KEYS:-1000000}" \
    --pad "${CHECKPOINT_PAD:-0}"
}

soak() { # MINUTES: 30 by default, after 20 in which things fill
  "$dir/bench" soak --watershed "$dir/watershed" --minutes "${MINUTES:-30}"
}

watchers() {
  "$dir/bench" watchers --watershed "$dir/watershed"
}

flip() { # FLIP="--durability quorum" for writes that both regions hold
  for delay in 10ms 50ms 150ms; do
    # shellcheck disable=SC2086 # flags
    "$dir/bench" flip --watershed "$dir/watershed" --delay $delay --shards 64 ${FLIP:-}
    # shellcheck disable=SC2086 # flags
    "$dir/bench" flip --watershed "$dir/watershed" --delay $delay --shards 16 --nodes 3 ${FLIP:-}
  done
}

failover() { # regions die, on real brokers; FAILOVER="--deaths 5 --rows 500 --from owner" for a part of it
  # shellcheck disable=SC2086 # flags
  "$dir/bench" failover --watershed "$dir/watershed" ${FAILOVER:-}
}

emit() { # the Kafka sink on a real broker, which needs Java and Maven; EMIT="--rows 0 --take 10m" for a longer look at its latency
  # shellcheck disable=SC2086 # flags
  "$dir/bench" emit --watershed "$dir/watershed" ${EMIT:-}
}

peers() { # beside Flink SQL, which needs Java and Maven, and takes hours; PEERS="--queries q5,q7 --flink heap" for less
  # shellcheck disable=SC2086 # flags
  "$dir/bench" peers --watershed "$dir/watershed" ${PEERS:-}
}

latency() { # from an event to its row, beside Flink SQL, which needs Java and Maven; LATENCY="--baseline BINARY" adds another build
  # shellcheck disable=SC2086 # flags
  "$dir/bench" latency --watershed "$dir/watershed" ${LATENCY:-}
}

sustain() { # the highest steady rate with full state, beside Flink SQL, which needs Java and Maven; SUSTAIN="--step 30s" for a longer look
  # shellcheck disable=SC2086 # flags
  "$dir/bench" sustain --watershed "$dir/watershed" ${SUSTAIN:-}
}

sizing() { # SIZING="--scale 0.25" for smaller runs
  # shellcheck disable=SC2086 # flags
  "$dir/bench" sizing --watershed "$dir/watershed" ${SIZING:-}
}

steady() { # two regions at rest and under a steady load; STEADY="--baseline BINARY" for another build beside this one
  # shellcheck disable=SC2086 # flags
  "$dir/bench" steady --watershed "$dir/watershed" ${STEADY:-}
}

wan() { # bytes between regions, beside a mirror; WAN="--only cdc --catch-up=" for a part
  # shellcheck disable=SC2086 # flags
  "$dir/bench" wan --watershed "$dir/watershed" ${WAN:-}
}

many() { # MANY="--baseline BINARY" for another build beside this one
  # shellcheck disable=SC2086 # flags
  "$dir/bench" many --watershed "$dir/watershed" ${MANY:-}
}

case $what in
many) many ;;
steady) steady ;;
wan) wan ;;
sizing) sizing ;;
peers) peers ;;
latency) latency ;;
sustain) sustain ;;
emit) emit ;;
flip) flip ;;
failover) failover ;;
soak) soak ;;
week) for restarts in true false; do "$dir/bench" week --watershed "$dir/watershed" --restarts=$restarts; done ;;
large) "$dir/bench" large --watershed "$dir/watershed" ;;
loss) loss ;;
stop) stop ;;
shards) shards ;;
reads) reads ;;
share) "$dir/bench" share --watershed "$dir/watershed" ;;
replay) replay ;;
restart) restart ;;
watchers) watchers ;;
run) run ;;
region) region ;;
checkpoint) checkpoint ;;
all) run && region && loss && shards && reads && checkpoint && flip ;;
*) echo "usage: bench/run.sh [run|region|loss|stop|shards|reads|share|replay|restart|checkpoint|soak|week|large|watchers|emit|flip|failover|peers|latency|sustain|many|sizing|steady|wan|all]" >&2 && exit 2 ;;
esac
[ -z "$left_out" ] || { echo "LEFT OUT: $left_out" >&2 && exit 75; }
