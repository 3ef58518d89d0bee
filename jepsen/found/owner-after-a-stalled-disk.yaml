# A command was applied after its leader had given it up for a stalled disk. The entry was never confirmed, and blocked the catalog.
seed: 12
topology: 2x1
latency: 40ms
flush: 300ms
servers: []
workloads: [registry]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: hung-disk, on: [owner], for: 3.1s}
  - {at: 2.3s, fault: hung-disk, on: [owner], for: 5.7s}
