# Both sides of a forced takeover acknowledged commands, and those of one side were dropped with their state.
seed: 3
topology: 2x1
latency: 0s
flush: 100ms
servers: []
workloads: [registry]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 30s
steps:
  - {at: 3s, fault: split, on: [owner], for: 20s}
