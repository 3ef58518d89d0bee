# A job reads the rows of another, which is corrected while owners are cut off and replays read the archive.
topology: 2x1w
flush: 300ms
servers: [postgres, archive]
workloads: [chains]
size: {shards: 2, partitions: 1, rate: 8}
length: 2m
steps:
  - {at: 8s, fault: partition, on: [owner], to: [rest], for: 10s}
  - {at: 28s, fault: trim, on: [follower], for: 8s}
  - {at: 45s, fault: flip, on: [follower]}
  - {at: 55s, fault: region-loss, on: [owner], for: 20s, by: 0s}
  - {at: 85s, fault: kill-server, on: [postgres], for: 3s}
  - {at: 100s, fault: partition, on: [owner], to: [rest], for: 10s}
