#!/usr/bin/env bash
# Upgrades a deployment from every stored format, or from those that are given; the suite does so from the first only. It builds each
# format's commit and each release, which internal/format names, so it needs the repository's history. The builds stay in the user's cache folder, under
# watershed-release. Sinks whose server is not installed (PostgreSQL, Valkey, versitygw) are left out: the last lines say so, and
# the exit status is 75.
#
#   jepsen/upgrades.sh [FORMAT...]
#
# It skips the formats that have passed for this commit; see .ci/passed.sh. A format keeps two cores busy for some minutes.
# Run nothing beside it: its traffic does not wait, so a slow run has more to do.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
source .ci/passed.sh
case ${1:-} in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' jepsen/upgrades.sh && exit ;; esac
mapfile -t formats < <(sed -nE 's/^\s([0-9]+): +".*/\1/p' internal/format/format.go)
for format; do
  [[ " ${formats[*]} " == *" $format "* ]] || { echo "upgrades.sh: internal/format names no commit for format $format; see --help" >&2 && exit 2; }
done
[ $# -gt 0 ] || set -- "${formats[@]}"

bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
record=
[ -n "${WATERSHED_BINARY:-}" ] || use_record upgrades # another binary says nothing about this commit

build() {
  [ -n "${WATERSHED_BINARY:-}" ] || go build -o "$bin/" ./cmd/watershed
  export WATERSHED_BINARY=${WATERSHED_BINARY:-$bin/watershed}
  go test -c -o "$bin/" ./jepsen/e2e
}

upgrade_from() (
  cd jepsen/e2e
  WATERSHED_EVERY_FORMAT=1 ../leftout.sh "$bin/e2e.test" -test.timeout 1h -test.v -test.run "^TestEveryFormatIsUpgraded\$/^$1\$"
)

status=0 verdicts=()
for format; do
  if has_passed "$format"; then
    verdicts+=("format $format has passed for this commit")
    continue
  fi
  [ -x "$bin/e2e.test" ] || build
  if upgrade_from "$format"; then
    note_passed "$format"
    verdicts+=("format $format passes")
  elif [ $? = 75 ]; then
    [ $status != 0 ] || status=75
    verdicts+=("LEFT OUT: some sinks of format $format")
  else
    status=1
    verdicts+=("FAILED: format $format")
  fi
done
printf '%s\n' "${verdicts[@]}"
exit $status
