# The shards are split, and all jobs keep their sinks.
topology: 2x1w
flush: 300ms
servers: [s3]
workloads: [sinks, stages]
size: {shards: 1, partitions: 1, rate: 8}
length: 2m
steps:
  - {at: 8s, fault: partition, on: [owner], to: [rest], for: 6s}
  - {at: 30s, fault: flip, on: [follower]}
  - {at: 60s, fault: split-shards, for: 3s}
  - {at: 75s, fault: kill, on: [owner], for: 5s}
  - {at: 90s, fault: flip, on: [follower]}
