# For the simulator: 26 hours. A region is cut off across the 3 hours of a checkpoint's grace, and the 24 after which a sink's cursor
# is renewed.
seed: 1
topology: 2x1w
servers: [s3]
workloads: [slow]
size: {shards: 1, partitions: 1, jobs: 2, rate: 2}
length: 26h
steps:
  - {at: 10m, fault: partition, on: [owner], to: [rest], for: 3h20m}
  - {at: 5h, fault: replace, on: [owner]}
  - {at: 8h, fault: power-loss, on: [follower], for: 5m}
  - {at: 12h, fault: flip, on: [follower]}
  - {at: 15h, fault: restore, on: [follower], for: 1m}
  - {at: 19h, fault: kill-server, on: [owner/kafka], for: 30m}
  - {at: 23h30m, fault: partition, on: [owner], to: [rest], for: 1h}
  - {at: 25h, fault: repair, on: [owner]}
