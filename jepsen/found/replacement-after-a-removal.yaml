# A switch at the earliest boundary left the windows of a removed region to the former version, without a warning.
seed: 11223
topology: 2x1w
latency: 40ms
flush: 0s
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: remove-region, on: [owner], for: 4.8s}
  - {at: 7.2s, fault: replace, on: [owner]}
  - {at: 8.1s, fault: replace, on: [owner]}
