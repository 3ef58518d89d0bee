# A quiet afternoon: all shards go to the other region and back while clients write. Nobody notices: no write is lost, none
# counts twice, and neither a client nor a consumer of rows waits for long. It is safe in a live deployment.
name: planned-flip
deployment: {regions: [us-east, eu-west], nodes: 1, shards: 4}
steps:
  - load: {values: quorum, counters: true, events: true}
  - wait: 2s
  - flip: $standby
  - wait: 2s
  - flip: $owner
  - wait: 2s
expect: {recover: 5s, rto: 10s, lost: 0, doubled: 0, divergence: 0, complete: 30s}
