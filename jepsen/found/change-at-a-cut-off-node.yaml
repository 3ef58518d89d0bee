# A change of the catalog waited at a node that was cut off from its peers.
seed: 15332
topology: 1x3
latency: 0s
flush: 0s
servers: []
workloads: [registry]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 10000}
length: 10s
steps:
  - {at: 2s, fault: partition, on: [owner/leader], to: [peers], for: 6.2s}
