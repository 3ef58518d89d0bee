# A region dies for good. Its last records come through the mirrors.
topology: 2x1w
flush: 300ms
servers: [postgres, mirror]
workloads: [stages]
size: {shards: 1, partitions: 1, rate: 8}
length: 2m
steps:
  - {at: 8s, fault: freeze, on: [owner], for: 8s}
  - {at: 22s, fault: kill-server, on: [follower/mirror], for: 3s}
  - {at: 35s, fault: abandon-region, on: [owner], for: 5s}
  - {at: 55s, fault: partition, on: [owner], to: [rest], for: 8s}
  - {at: 75s, fault: flip, on: [follower]}
