# Nothing expired while a region was away.
seed: 46
topology: 3x1
latency: 40ms
flush: 0s
servers: [mirror, archive]
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: power-loss, on: [us-east], for: 9.4s}
  - {at: 5.5s, fault: power-loss, on: [owner], for: 500ms}
