# A late truncate rightly lowers a count behind an inner temporal join. The checker took that for a fault.
seed: 1048
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: flip, on: [us-east]}
  - {at: 2.1s, fault: partition, on: [owner], to: [rest], for: 2.5s}
  - {at: 7.2s, fault: deaf, on: [owner], to: [follower], for: 3.7s}
  - {at: 8.8s, fault: partition, on: [owner], to: [follower], for: 1s}
  - {at: 9s, fault: flip, on: [follower]}
