# An account's balance was -1, and the checker dropped its row as one of NEXMark's markers.
seed: 1172
topology: 2x1w
latency: 40ms
flush: 0s
servers: [s3, mirror]
workloads: [star]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: freeze, on: [arbiter], for: 300ms}
  - {at: 3.9s, fault: flip, on: [follower]}
  - {at: 4.7s, fault: add-region}
  - {at: 7s, fault: freeze, on: [us-east], for: 500ms, beside: true}
