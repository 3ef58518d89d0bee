# An appended row changed while a region on old disks caught up, and no correction said so.
seed: 6272
topology: 2x1w
workloads: [random]
size: {shards: 2, jobs: 1, rate: 4}
length: 8s
steps:
  - {at: 7s, fault: old-disks, on: [us-east], to: [rest], for: 3s, by: 3.2s}
