# A region on old disks left missing rows to the batch that completed them, which appends nothing. They were never appended.
seed: 6247
topology: 2x1w
workloads: [random]
size: {shards: 2, jobs: 1, rate: 4}
length: 8s
steps:
  - {at: 7s, fault: old-disks, on: [us-east], for: 3s, by: 2.7s}
