# All shards go to another region and back while clients write. It is safe in a live deployment. The report says how long they
# waited: to judge that too, copy this file, and add your own `recover` and `rto` to `expect` (docs/operations/drills.md).
name: planned-flip
steps:
  - load: {values: quorum, counters: true, events: {{.}}, rate: 20}
  - wait: {until: written}
  - flip: $standby
  - wait: {until: written}
{{- if .}}
  - wait: {until: sent}
{{- end}}
  - flip: $owner
  - wait: {until: written}
expect: {lost: 0, doubled: 0, divergence: 0}
