#!/usr/bin/env bash
# Plays the partition tests with Pulsar as a region's log, and with sinks in Pulsar, Iceberg and Valkey. Nodes, the broker, the catalog,
# its committers and Valkey are killed at random moments, about 50 times in each schedule. It needs a JDK, Maven and Valkey.
#
#   jepsen/connectors.sh [FLAG...]     flags of the partition tests, such as --length 20s; by default it plays 4 schedules of 3 minutes
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
go build -C cmd/watershed-iceberg -o "$bin/"
PATH=$bin:$PATH go tool jepsen --servers pulsar,iceberg,valkey --workload sinks,windows --nemesis kill,kill-server --topology 1x3,2x1w \
  --rate 20 --length 3m --schedules 4 "$@"
