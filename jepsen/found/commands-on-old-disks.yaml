# An owner on old disks acknowledged commands while it was cut off, and they displaced those that the other region held.
seed: 3
topology: 2x1
latency: 0s
flush: 100ms
servers: []
workloads: [registry]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 20s
steps:
  - {at: 10s, fault: old-disks, on: [owner], to: [rest], for: 3s, by: 6s}
