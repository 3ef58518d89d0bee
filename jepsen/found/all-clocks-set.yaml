# All nodes of a region distrusted their clocks, and passed a shard's leadership around without a pause.
seed: 269
topology: 2x3w
latency: 0s
flush: 300ms
servers: []
workloads: [crdts]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: drain, on: [eu-west/leader], for: 5s}
  - {at: 3.4s, fault: power-loss, on: [arbiter], for: 800ms, beside: true}
  - {at: 9.1s, fault: flip, on: [follower]}
  - {at: 9.9s, fault: clock-step, on: [us-east], for: 3.7s, by: -10m}
  - {at: 11.1s, fault: clock-step, on: [owner/leader], for: 3.1s, by: -5s}
