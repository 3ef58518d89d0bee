#!/usr/bin/env bash
# The long series for users' functions: FAULTS kills, hangs, ends for memory and wrong answers of processors in two regions (default 1000),
# and KILLS kills of nodes under a pipe on a real broker (default 6). jepsen/suite.sh runs a sample of the first, and the second on the embedded broker.
# Then folds and pipes on a real broker, past a record that ends their processor, and through a restore, a force and a seal.
#
#   jepsen/processors.sh [FAULTS [KILLS]]
#
# Exit status 75 says that all tests passed, but some were left out; the last lines say what is missing.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
WATERSHED_PROCESSOR_FAULTS=${1:-1000} WATERSHED_PIPE_KILLS=${2:-6} WATERSHED_REAL_KAFKA=1 WATERSHED_RECORDED_FAULTS=1 \
  jepsen/leftout.sh go test ./jepsen/e2e -count=1 -timeout 2h -v -run '^(TestTwoRegionsAgreeThoughTheirProcessorsFail|TestAPipeWritesEachRowOnceOnRealKafka|TestSumsFollowATopicThatRealKafkaCompacts|TestRecorded.*)$'
