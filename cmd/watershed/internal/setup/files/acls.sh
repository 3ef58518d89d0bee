#!/usr/bin/env bash
# Grants nodes, mirrors and drills their rights in Kafka. It can be run again, and takes no right away.
#
#   acls.sh [REGION] [ARGUMENT...]    all regions if none is named; the arguments go to kafka-acls.sh
#
# Written by `watershed init`, which undoes edits.
set -euo pipefail
only= found=
if [[ ${1:--} != -* ]]; then
  only=$1
  shift
fi
add=(--add "$@")

acl() { "${KAFKA_ACLS:-kafka-acls.sh}" --bootstrap-server "$brokers" "${add[@]}" "$@"; }
{{range .}}
if [[ -z $only || $only == {{.Region}} ]]; then
  found=1 brokers={{quote .Brokers}}
{{- range .Lines}}
  acl {{.}}
{{- end}}
fi
{{end}}
if [[ -z $found ]]; then
  echo "acls.sh: no region${only:+ $only} has a Kafka with ACLs" >&2
  [[ -z $only ]]
fi
