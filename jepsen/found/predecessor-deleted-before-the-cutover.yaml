# A replaced generation was deleted before a region that had missed the change reached the cutover, so its sources stopped.
seed: 30
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [changes]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: full-disk, on: [owner], for: 3.3s}
  - {at: 7.2s, fault: flip, on: [follower]}
  - {at: 8.1s, fault: full-disk, on: [us-east], for: 8.4s}
  - {at: 9.6s, fault: flip, on: [eu-west]}
