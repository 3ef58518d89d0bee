# A full disk in one region stopped the rows of the other.
seed: 6
topology: 2x1w
latency: 0s
flush: 300ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 10000}
length: 15s
steps:
  - {at: 2s, fault: full-disk, on: [us-east], for: 22.9s}
  - {at: 6.4s, fault: full-disk, on: [arbiter], for: 10.4s}
