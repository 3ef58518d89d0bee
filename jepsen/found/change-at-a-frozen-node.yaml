# A change of the catalog waited 15 s for the frozen node that its client had chosen.
seed: 14242
topology: 2x3w
latency: 0s
flush: 300ms
servers: []
workloads: [registry]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: freeze, on: [owner/leader], for: 29.7s}
