# A consumer group had no offsets in the other region, so it got all rows again when its own region died.
seed: 2
topology: 2x1w
servers: [mirror]
workloads: [random]
size: {shards: 2, jobs: 2, rate: 4}
length: 25s
steps:
  - {at: 20s, fault: region-loss, on: [us-east], for: 5s, by: 0s}
