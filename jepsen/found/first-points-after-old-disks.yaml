# A region on disks older than a job decided its first points again, after retention. The source then stopped in every region.
seed: 13
topology: 2x1w
latency: 0s
flush: 300ms
servers: []
workloads: [registry]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 3s, fault: old-disks, on: [owner], to: [rest], for: 5s, by: 2.3s}
