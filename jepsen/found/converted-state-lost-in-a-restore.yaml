# A region converted an absent region's state, and was then restored from before that. The change never finished.
seed: 113
topology: 2x1w
latency: 0s
flush: 100ms
servers: [s3]
workloads: [changes]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 5s
steps:
  - {at: 0.3s, fault: restore, on: [us-east], for: 4s}
