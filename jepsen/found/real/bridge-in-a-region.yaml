# Before 553f38a8, rows stop for as long as two nodes can't reach each other.
seed: 522
topology: 1x3
latency: 0s
flush: 300ms
servers: [s3]
workloads: [random]
size: {shards: 4, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 6s, fault: bridge, on: [us-east/2], to: [us-east/3], for: 30s}
