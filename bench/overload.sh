#!/usr/bin/env bash
# Runs `bench sustain --overload` with Watershed on one half of the cores, and the load and the broker on the other half.
# On shared cores, producing five times the sustained rate takes a third of Watershed's CPU time away.
# Usage: bench/overload.sh WATERSHED [FLAG...], with further flags of `bench sustain`. It needs Linux.
set -euo pipefail
[ -x "${1:-}" ] || { echo "usage: $0 WATERSHED [FLAG...]; WATERSHED is the program to measure" >&2; exit 2; }
program=$(realpath "$1") cores=$(nproc)
shift
[ "$cores" -ge 2 ] || { echo "this needs two cores or more" >&2; exit 2; }
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
source .ci/flags.sh
go build -o "$dir/" ./bench

printf '#!/usr/bin/env bash\nexec taskset -c %s %q "$@"\n' "$((cores / 2))-$((cores - 1))" "$program" >"$dir/watershed"
chmod +x "$dir/watershed"
# The steps are long enough to meet a compaction, as the overload does.
taskset -c "0-$((cores / 2 - 1))" "$dir/bench" sustain --watershed "$dir/watershed" --flink none --jobs aggregate,tables \
  --step 10s --steps 4 --overload 12s "$@"
