# All shards go to another region and back while clients write. It is safe in a live deployment. It fails if a client or a consumer
# of rows waits for more than 10 seconds. For stricter limits, copy this file, and change `expect` (docs/operations/drills.md).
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
expect: {recover: 10s,{{if .}} rto: 10s,{{end}} lost: 0, doubled: 0, divergence: 0}
