#!/usr/bin/env bash
# Plays the workloads `functions` and `folds` with their functions in Java, under kills of the processors and of their nodes. It needs a JDK and Maven.
#
#   jepsen/java.sh [FLAG...]     flags of the partition tests, such as --schedules 3; by default it plays 30
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
target=$PWD/processor/sdk/java/target
mvn -B -q -f processor/sdk/java test-compile dependency:copy-dependencies -DincludeScope=runtime
exec go tool jepsen --workload functions,folds --nemesis kill-processor,kill --topology 1x3,2x1w --servers none --schedules 30 \
  --processor "java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx128m -cp $target/classes:$target/test-classes:$target/dependency/* checks.Jepsen" "$@"
