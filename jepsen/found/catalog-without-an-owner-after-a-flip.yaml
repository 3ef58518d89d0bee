# A flip of the catalog's shard was cancelled during a partition, and neither region accepted a command again.
seed: 34
topology: 2x1
latency: 0s
flush: 300ms
servers: []
workloads: [registry]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 10000}
length: 10s
steps:
  - {at: 2s, fault: hung-disk, on: [owner], for: 2.2s}
  - {at: 2.2s, fault: flip, on: [follower]}
  - {at: 7.1s, fault: partition, on: [us-east], to: [rest], for: 9.3s}
  - {at: 10.6s, fault: freeze, on: [owner], for: 2.5s}
  - {at: 10.9s, fault: partition, on: [owner], to: [follower], for: 900ms}
