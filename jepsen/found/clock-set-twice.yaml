# A region's clock was set forward and back again. It was distrusted for 10 s after that, and the region served no owned table meanwhile.
seed: 2700123
topology: 3x1
latency: 0s
flush: 0s
servers: []
workloads: [ledger]
size: {shards: 2, partitions: 2, jobs: 1, rate: 40, value: 100, speed: 1}
length: 10s
steps:
  - {at: 5.3s, fault: clock-step, on: [us-east], for: 1.4s, by: 5s}
