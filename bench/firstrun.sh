#!/usr/bin/env bash
# Times a newcomer's first run of some commits, one after the other: the demo, the tests and `go install`, as each commit's README
# gives them. Each has a fresh clone and an empty build cache. The modules are downloaded beforehand.
#
#   bench/firstrun.sh COMMIT...
#
# It prints a Markdown table. A command that fails is marked there, its last lines are printed, and the exit status is 1.
set -euo pipefail
cd "$(dirname "$0")/.."
case ${1:--h} in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit ;; esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset CGO_ENABLED GOFLAGS
TIMEFORMAT='%0R %0U %0S'

# printed START: prints the README's first command that begins so.
printed() { grep -m1 "^$1" README.md; }

# row COMMIT COMMAND: runs the command, and prints its row.
row() {
  local verdict='' seconds user system
  if ! { time eval "$2" >"$work/said" 2>&1; } 2>"$work/time"; then
    verdict=' (failed)'
    grep -v '^\(ok\|?\) ' "$work/said" | tail -40 | tee -a "$work/failed" >&2
  fi
  read -r seconds user system <"$work/time"
  echo "| $1 | \`$2\`$verdict | $seconds | $((user + system)) |"
}

first_run() (
  commit=$(git rev-parse --short --verify "$1^{commit}")
  git clone -q --no-checkout . "$work/$commit"
  cd "$work/$commit"
  git checkout -q "$commit"
  go mod download
  export GOCACHE=$work/$commit-cache GOBIN=$work/bin
  eval "$(printed '\(source\|export\) ')"
  for start in 'go run' 'go test' '\(CGO_ENABLED=0 \)\?go install'; do row "$commit" "$(printed "$start")"; done
  rm -rf "$GOCACHE"
)

echo '| commit | command | seconds | CPU seconds |'
echo '|---|---|---|---|'
for commit; do first_run "$commit"; done
[ ! -e "$work/failed" ]
