# A leader whose two followers froze sent heartbeats to the other region until its Raft lease ended, which delayed that region's rows.
seed: 1006
topology: 2x3w
latency: 10ms
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 1, sinks: 1, rate: 4, value: 100, speed: 10000}
length: 26s
steps:
  - {at: 4s, fault: freeze, on: [eu-west/1, eu-west/3], for: 2s}
  - {at: 12s, fault: freeze, on: [eu-west/2, eu-west/3], for: 2s}
  - {at: 20s, fault: freeze, on: [eu-west/1, eu-west/2], for: 2s}
