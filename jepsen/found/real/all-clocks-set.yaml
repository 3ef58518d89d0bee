# Before 6574e4ec, a region whose nodes all distrust their clocks takes no writes, because they pass a shard's leadership around.
# A clock step is distrusted for only 2 s. This drift keeps the distrust up for longer than the availability check allows.
seed: 269
topology: 2x3
latency: 0s
flush: 100ms
servers: []
workloads: [crdts]
size: {shards: 1, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: clock-drift, on: [us-east], for: 30s, by: 20%}
