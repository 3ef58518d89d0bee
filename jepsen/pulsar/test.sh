#!/usr/bin/env bash
# Runs the tests that need a real broker of Pulsar. It needs Java 25 and Maven.
#
#   jepsen/pulsar/test.sh [--sample]
#
#   --sample    only some: the contract of a log, the quickstart, and two regions on Kafka and Pulsar
set -euo pipefail
cd "$(dirname "$0")/../.."
source .ci/flags.sh
export WATERSHED_REAL_PULSAR=1 WATERSHED_LONG=1
case "${1:-}" in
--sample)
  go test -count=1 -parallel 8 -timeout 15m -run '^(TestPulsarKeepsTheContractOfALog|TestThePulsarPageRunsAsPrinted|TestRegionsOnKafkaAndPulsarContinueEachOthersSources)$' \
    ./log/pulsar ./jepsen/e2e
  ;;
"")
  WATERSHED_PULSAR_MANY=1 go test -count=1 -p 1 -parallel 8 -timeout 30m ./log/pulsar ./processor/emit/pulsar
  go test -count=1 -timeout 30m -run 'Pulsar' ./jepsen/e2e
  ;;
*) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2 && exit 2 ;;
esac
