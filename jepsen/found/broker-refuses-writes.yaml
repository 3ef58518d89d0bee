# An owner whose broker refused all writes kept its shards, since its connection test passed. No region wrote their rows.
seed: 1
topology: 2x1w
workloads: [random]
size: {shards: 2, jobs: 2, rate: 4}
length: 25s
steps:
  - {at: 5s, fault: broker-errors, on: [owner/kafka], for: 20s, by: NOT_ENOUGH_REPLICAS}
