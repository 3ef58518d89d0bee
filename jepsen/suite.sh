#!/usr/bin/env bash
# Runs the whole test suite: what `go test ./...` runs, and the long tests, which start nodes, servers and processes.
# WATERSHED_REAL_KAFKA=1 adds those on real brokers, which need Java 25 and Maven.
#
#   jepsen/suite.sh [--quick | --long]
#
# --quick leaves out the long tests. --long runs only the packages that have some.
# Exit status 75 says that all tests passed, but some were left out; the last lines say what is missing.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
[ -n "${WATERSHED_LEFT_OUT:-}" ] || exec jepsen/leftout.sh jepsen/suite.sh "$@" # .ci/run keeps a list of its own
case "${1:-}" in
--quick) exec go test -short -p 4 -parallel 4 ./... ;; # they mostly wait
--long) packages=$(go list -test -f '{{.ImportPath}} {{.Deps}}' ./... | sed -nE 's#^([^ ]*)\.test .*/(internal/long|jepsen/kafka)[] ].*#\1#p') ;;
"") packages=$(go list ./...) ;;
*) echo "usage: jepsen/suite.sh [--quick | --long]" >&2 && exit 2 ;;
esac
export WATERSHED_LONG=1
failed=0

# What starts processes by the dozen, or builds a release, has the machine to itself: beside other packages it would only show how slow it is.
alone='/(deploy|jepsen|jepsen/e2e|jepsen/fixtures|jepsen/kafka|log/kafka)$'
# Tests of regions mostly wait for elections, leases and each other: six at once keep one core busy. The longest package begins first.
# shellcheck disable=SC2046 # lists of packages
go test -p 3 -parallel 6 -timeout 20m ./region $(grep -vE "$alone" <<<"$packages") || failed=1
# Every wait in them has a bound of its own; that of the whole is for a machine that does other things too. They build the
# binary that they try, which the cache of results does not see: so they run anew.
# shellcheck disable=SC2046
go test -count=1 -p 1 -parallel 3 -timeout 40m $(grep -E "$alone" <<<"$packages") || failed=1
exit $failed
