#!/usr/bin/env bash
# Shows that the partition tests can fail. Each schedule in jepsen/traps names seeded bugs of mutants.md that it catches. It must hold
# without a bug, and end in a violation with each, within three plays.
#
#   jepsen/traps.sh [FILE...]   all schedules if none is named; about a quarter of an hour
set -uo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
[ $# -gt 0 ] || set -- jepsen/traps/*.yaml
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
trap 'exit 2' INT TERM
jepsen/mutants.sh --overlay "$bin" && go build -o "$bin/" ./jepsen &&
  go build -tags mutant -overlay "$bin/overlay.json" -o "$bin/mutant" ./cmd/watershed || exit 2

# play FILE BUG PLAYS
play() { WATERSHED_MUTANT=$2 "$bin/jepsen" --watershed "$bin/mutant" --schedule "$1" --schedules "$3" --shrink 0 --out "$bin/out" >"$bin/said" 2>&1; }

caught=0 failed=0
for file in "$@"; do
  if ! play "$file" "" 1; then
    echo "$file does NOT HOLD without a bug:" && cat "$bin/said"
    failed=$((failed + 1))
    continue
  fi
  for bug in $(sed -n 's/^# catches: //p' "$file"); do
    play "$file" "$bug" 3
    if [ $? = 1 ]; then
      echo "$bug violates $(awk '$1 == "violated" && $2 != "seed" { print $2 }' "$bin/said" | paste -sd' ' -)"
      caught=$((caught + 1))
    else
      echo "$bug is MISSED by $file"
      failed=$((failed + 1))
    fi
  done
done
echo "$caught passed, $failed failed"
[ $failed = 0 ]
