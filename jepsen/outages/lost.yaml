# New rows come while a broker is dead, while a region is, and while it is back without its producers.
topology: 2x1w
flush: 300ms
servers: [postgres, mirror]
workloads: [sinks]
size: {shards: 2, partitions: 1, rate: 8}
length: 2m
steps:
  - {at: 4s, fault: kill-server, on: [owner/kafka], for: 30s}
  - {at: 40s, fault: region-loss, on: [owner], for: 30s, by: 30s}
  - {at: 75s, fault: partition, on: [owner], to: [rest], for: 8s}
  - {at: 77s, fault: kill-server, on: [follower/mirror], for: 2s}
