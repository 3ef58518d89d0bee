#!/usr/bin/env bash
# Upgrades a deployment from every stored format, or from those that are given; the suite does so from the first only. It builds each
# format's commit and each release, which internal/format names, so it needs the repository's history. The builds stay in the user's cache folder, under
# watershed-release. Sinks whose server is not installed (PostgreSQL, Valkey, versitygw) are left out: the last lines say so, and
# the exit status is 75.
#
#   jepsen/upgrades.sh [FORMAT...]
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
case ${1:-} in -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' jepsen/upgrades.sh && exit ;; esac
for format in "$@"; do
  grep -qE "^\s$format: " internal/format/format.go || { echo "upgrades.sh: internal/format names no commit for format $format; see --help" >&2 && exit 2; }
done
formats=$(IFS='|' && echo "${*:-.*}")
WATERSHED_EVERY_FORMAT=1 exec jepsen/leftout.sh go test ./jepsen/e2e -count=1 -timeout 2h -v -run "^TestEveryFormatIsUpgraded\$/^($formats)\$"
