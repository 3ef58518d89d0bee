#!/usr/bin/env bash
# Runs the Helm chart in Kubernetes' own control plane, under load: good and bad rollouts, a drain, scaling up and down, more replicas, and two
# regions with a witness and mirrors. It takes some minutes. The suite has only two rollouts, with shorter pauses.
#
# It needs etcd, Kubernetes' servers, kubectl and helm: see .ci/tools. docs/operations/kubernetes.md says what it shows.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
exec jepsen/leftout.sh go test -count=1 -timeout 30m ./jepsen/e2e -run '^TestTheChart.*' -kubernetes.all "$@"
