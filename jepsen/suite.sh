#!/usr/bin/env bash
# Runs the test suite. --quick leaves out the tests that start processes. WATERSHED_REAL_KAFKA=1 adds those on real brokers,
# which need Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/.."
case "${1:-}" in
--quick) exec go test -short -p 4 -parallel 4 ./region ./... ;; # they mostly wait, and the longest begins first
"") ;;
*) echo "usage: jepsen/suite.sh [--quick]" >&2 && exit 2 ;;
esac

# What starts processes by the dozen, or builds a release, has the machine to itself: beside other packages it would only show how slow it is.
alone='/(deploy|jepsen/e2e|jepsen/kafka|log/kafka)$'
# Tests of regions mostly wait for elections, leases and each other: six at once keep one core busy.
# shellcheck disable=SC2046 # lists of packages
go test -p 3 -parallel 6 -timeout 10m $(go list ./... | grep -vE "$alone")
# Every wait in them has a bound of its own; that of the whole is for a machine that does other things too. They build the
# binary that they try, which the cache of results does not see: so they run anew.
# shellcheck disable=SC2046
go test -count=1 -p 1 -parallel 3 -timeout 40m $(go list ./... | grep -E "$alone")
