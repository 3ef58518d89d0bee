# A pattern's slices were 90 minutes long, so a replaced threshold went on alerting until the end of one.
seed: 6109
topology: 2x1w
latency: 0s
flush: 0s
servers: [mirror]
workloads: [matrix]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1, parallelism: 1}
length: 8.3s
steps:
  - {at: 3s, fault: replace, on: [owner]}
  - {at: 5.3s, fault: old-disks, on: [owner], to: [rest], for: 3s, by: 1.2s}
