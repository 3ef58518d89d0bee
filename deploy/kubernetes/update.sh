#!/usr/bin/env bash
# Replaces the pods of a region that differ from its StatefulSet, one at a time, and each only while all others are available.
# It stops if a replaced pod fails a check of `watershed node --check` that the old pods pass, unless its first argument is --skip-check.
# It uses kubectl's current context and namespace; its other arguments go to kubectl. It can be interrupted, and run again.
set -euo pipefail
skip=
[ "${1:-}" != --skip-check ] || { skip=1 && shift; }
kube=(kubectl "$@")
said= excused= judged=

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

# failures POD prints a line for each check that fails there. Where it can't run them, as without the right to exec, it says so.
failures() {
  local all
  all=$("${kube[@]}" exec "$1" -- watershed node --config /etc/watershed/config/node.yaml --node "$1" --check 2>&1) || true
  grep -q '^\(ok\|FAILED\) ' <<<"$all" || echo "$1 is not checked: $all" >&2
  sed -n 's/^FAILED  //p' <<<"$all"
}

# Pods that mount the same ConfigMap all see its newest file, so the checks of one with an earlier configuration say nothing about that.
sees_own_file() {
  local map='{.spec.volumes[?(@.name=="config")].configMap.name}' hash='{.metadata.annotations.watershed/config}{.metadata.annotations.watershed/retargeted}'
  local own wanted
  own=$("${kube[@]}" get pod "$1" --output "jsonpath=$map $hash")
  wanted=$("${kube[@]}" get statefulset watershed --output "jsonpath=${map//\{./\{.spec.template.} ${hash//\{./\{.spec.template.}")
  [[ $own == "$wanted" || ${own% *} != "${wanted% *}" ]]
}

# judge OLD NEW ends the script if the pod NEW fails a check that the pod OLD passes. Either may be "". Without OLD, the last one counts.
judge() {
  local line failed
  [ -z "$skip" ] || return 0
  if [ -n "$1" ] && sees_own_file "$1"; then excused=$(failures "$1" | cut -d: -f1); fi
  [ -z "$1" ] || judged=1
  [[ -n $2 && -n $judged ]] || return 0
  failed=$(failures "$2" | while read -r line; do grep -qxF "${line%%:*}" <<<"$excused" || echo "$line"; done)
  [ -n "$failed" ] || return 0
  printf 'since the change, %s fails these checks:\n%s\nCorrect the change or undo it, and run this again. To go on anyway, pass --skip-check.\n' "$2" "$failed" >&2
  exit 1
}

while true; do
  # A pod's state is True if it is ready, and ends with a time if it is terminating.
  pods=$("${kube[@]}" get pods --selector app.kubernetes.io/name=watershed,controller-revision-hash --output 'jsonpath={range .items[*]}{.metadata.name} {.metadata.labels.controller-revision-hash} {.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\n"}{end}')
  status=$("${kube[@]}" get statefulset watershed --output 'jsonpath={.metadata.namespace},{.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.status.availableReplicas}')
  IFS=, read -r namespace generation observed revision wanted available <<<"$status"

  ready=0 next= broken= down= old= new=
  while read -r name has state; do
    if [ "$state" = True ]; then
      ready=$((ready + 1))
      if [ "$has" = "$revision" ]; then new=${new:-$name}; else next=$name old=${old:-$name}; fi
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
    judge "" "$new"
    say "all $wanted pods are up to date"
    exit
  else
    [ -n "$broken" ] || judge "$old" "$new"
    if evict "$next"; then say "replacing $next"; fi
  fi
  sleep 1
done
