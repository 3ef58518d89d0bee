# A region that was cut off just after it had rejoined had no epoch for its own topics, and sent no rows.
seed: 9
topology: 2x1
latency: 40ms
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 10000}
length: 10s
steps:
  - {at: 2s, fault: split, on: [owner], for: 2.2s}
  - {at: 2.7s, fault: flip, on: [follower], beside: true}
  - {at: 6.2s, fault: refuse, on: [eu-west], to: [rest], for: 12.3s}
