#!/usr/bin/env bash
# Replaces the pods of a region that differ from its StatefulSet, one at a time, and each only while all others are available.
# It uses kubectl's current context and namespace; its arguments go to kubectl. It can be interrupted, and run again.
set -euo pipefail
kube=(kubectl "$@")
said=

say() { [ "$1" = "$said" ] || echo "$1"; said=$1; }

# An eviction, unlike a deletion, respects the disruption budget, so a drain at the same time can't take a second pod.
evict() {
  printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}}' "$1" |
    "${kube[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

# No wait mends a pod that fits no machine.
unscheduled() {
  "${kube[@]}" get pods --selector app.kubernetes.io/name=watershed --output 'jsonpath={range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="PodScheduled")].reason}{"\n"}{end}' |
    awk '$2 == "Unschedulable" { printf "; %s fits no machine: add one, or see \"A pod has no machine\" in docs/operations/kubernetes.md", $1 }'
}

while true; do
  # A pod's state is True if it is ready, and ends with a time if it is terminating.
  pods=$("${kube[@]}" get pods --selector app.kubernetes.io/name=watershed,controller-revision-hash --output 'jsonpath={range .items[*]}{.metadata.name} {.metadata.labels.controller-revision-hash} {.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\n"}{end}')
  status=$("${kube[@]}" get statefulset watershed --output 'jsonpath={.metadata.namespace},{.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.status.availableReplicas}')
  IFS=, read -r namespace generation observed revision wanted available <<<"$status"

  ready=0 next= broken= down=
  while read -r name has state; do
    if [ "$state" = True ]; then
      ready=$((ready + 1))
      [ "$has" = "$revision" ] || next=$name
    elif [ -n "$name" ]; then
      down="$down $name"
      [[ $has == "$revision" || $state == *Z ]] || broken=$name
    fi
  done <<<"$pods"

  # The only pod that is not ready may go first: the change may be what mends it.
  need=$wanted
  if [ -n "$broken" ]; then next=$broken need=$((wanted - 1)); fi

  if [ "$observed" != "$generation" ]; then
    say "waiting for Kubernetes to see the change"
  elif ((ready < need || ${available:-0} < need)); then # available ones have been ready for minReadySeconds
    say "waiting: ${available:-0} of $wanted pods are available${down:+; not ready:$down}$(unscheduled)"
  elif [ -z "$next" ]; then
    say "all $wanted pods are up to date"
    exit
  elif evict "$next"; then
    say "replacing $next"
  fi
  sleep 1
done
