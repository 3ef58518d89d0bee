#!/usr/bin/env bash
# Plays seeded schedules of faults against a deployment under traffic, and judges it from outside: rows, accounts, output topics and
# tables must be what the logs and the clients say. A line for each play; exit status 1 if any shows a violation.
#
# usage: jepsen/schedules.sh [FIRST [LAST]]   seeds 1 to 350 if none are named, about 80 seconds each on two cores
#
# Up to seed 200, of each four one has regions 40 ms apart, one also plays old disks, lost power and killed brokers, and one has real brokers,
# where Java and Maven are installed. All later ones have regions 40 ms apart, which makes 200 of those.
# The player is read from ../shared/schedules, or SCHEDULES names its folder.
set -uo pipefail
cd "$(dirname "$0")/.."
player=${SCHEDULES:-../shared/schedules}/run.py
[ -f "$player" ] || { echo "schedules are LEFT OUT: there is no $player"; exit 0; }
first=${1:-1} last=${2:-${1:-350}}
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
go build -o "$bin/watershed" ./cmd/watershed || exit 1

topologies=(2x3 2x3w 2x1w 3x1 2x1 3x3 1x3)
failed=()
for ((seed = first; seed <= last; seed++)); do
  topology=${topologies[seed % 7]}
  args=(--seed "$seed" --seconds 25 --topology "$topology")
  [ "${topology#*x}" = 1 ] && args+=(--rate 30 --ops 2)
  case $((seed > 200 ? 1 : seed % 4)) in
  1) args+=("--dev-flags=--delay 40ms") ;;
  2) args+=(--faults "leader,kill,stop,region,cut,flip,old,power,kafka") ;;
  3) if command -v java >/dev/null && command -v mvn >/dev/null; then args+=(--broker "$PWD/jepsen/kafka/kafka.sh"); fi ;;
  esac
  python3 "$player" "$bin/watershed" "${args[@]}" || failed+=("$seed")
done
echo "$((last - first + 1)) schedules, ${#failed[@]} with a violation${failed[*]:+: seeds ${failed[*]}}"
[ ${#failed[@]} -eq 0 ]
