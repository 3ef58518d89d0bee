# A region on old disks appended rows again that reached its state after the repair.
seed: 118
topology: 2x1w
latency: 0s
flush: 300ms
servers: [s3]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 3s, fault: old-disks, on: [eu-west], for: 3s, by: 1.2s}
