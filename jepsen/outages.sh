#!/usr/bin/env bash
# Plays each schedule in jepsen/outages with four seeds: twenty schedules of two minutes, in which regions and brokers are lost, regions
# are added and removed, and shards are split. Seeds 1 and 2 have two regions and a witness, 3 has no witness, and 4 has three regions.
#
#   jepsen/outages.sh [FILE...]   all schedules if none is named
#
#   PARALLEL           how many play side by side (default 4)
#   SEEDS              which seeds (default "1 2 3 4")
#   OUT                the folder for the reports, and the logs of what fails (default a new temporary one)
#   WATERSHED_BINARY   the build to test (default that of this checkout)
#
# It needs PostgreSQL. Exit status 1 for a violation; 2 if a schedule is undecided, or the effect of one of its faults was not seen.
# jepsen/README.md is the manual.
set -euo pipefail
case ${1:-} in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;; esac
root=$(dirname "$0")/..
source "$root/.ci/flags.sh"
[ $# -gt 0 ] || set -- "$root"/jepsen/outages/*.yaml
bin=$(mktemp -d)
out=${OUT:-$(mktemp -d)}
trap 'rm -rf "$bin"' EXIT
trap 'exit 2' INT TERM
go build -C "$root" -o "$bin/" ./jepsen || exit 2
[ -n "${WATERSHED_BINARY:-}" ] || go build -C "$root" -o "$bin/" ./cmd/watershed || exit 2

# play FILE SEED: prints a line that begins with the verdict.
play() {
  local topologies=(3x1 2x1w 2x1w 2x1) dir verdict=held
  dir=$out/$(basename "$1" .yaml)-$2
  mkdir -p "$dir"
  { echo "seed: $2" && sed "s/^topology: .*/topology: ${topologies[$2 % 4]}/" "$1"; } >"$dir/schedule.yaml"
  "$bin/jepsen" --watershed "${WATERSHED_BINARY:-$bin/watershed}" --schedule "$dir/schedule.yaml" --shrink 0 --out "$dir" >"$dir/said.txt" 2>&1
  case $? in
    0) for fault in $(sed -n 's/.*fault: \([a-z-]*\).*/\1/p' "$1" | grep -vx flip); do # a flip may rightly be refused
      grep -qE "^Seen .* $fault(,|\$)" "$dir/said.txt" || verdict=unseen
    done ;;
    1) verdict=violated ;;
    *) verdict=undecided ;;
  esac
  printf '%-10s %4d s  %s\n' $verdict $SECONDS "$dir/said.txt"
}
export -f play
export bin out

for seed in ${SEEDS:-1 2 3 4}; do
  for file in "$@"; do printf '%s\0%s\0' "$file" "$seed"; done
done | xargs -0 -n 2 -P "${PARALLEL:-4}" bash -c 'play "$@"' play | tee "$bin/verdicts"

echo "$(grep -c ^held "$bin/verdicts") of $(grep -c . "$bin/verdicts") schedules held"
! grep -q ^violated "$bin/verdicts" || exit 1
! grep -qv ^held "$bin/verdicts" || exit 2
