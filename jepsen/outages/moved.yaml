# A region is added, and the owner is removed. Jobs are replayed and switched before and after.
topology: 2x1w
flush: 300ms
servers: []
workloads: [chains]
size: {shards: 2, partitions: 1, rate: 8}
length: 2m
steps:
  - {at: 8s, fault: partition, on: [owner], to: [rest], for: 6s}
  - {at: 40s, fault: add-region}
  - {at: 48s, fault: remove-region, on: [owner], for: 1s}
  - {at: 62s, fault: kill, on: [owner], for: 5s}
  - {at: 80s, fault: flip, on: [follower]}
