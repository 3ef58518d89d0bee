# A region on old disks was cut off, and its replaced generation appended the next one's rows again. Its own cursor had not moved since.
seed: 7
topology: 2x1w
latency: 0s
flush: 300ms
workloads: [changes]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 14s
steps:
  - {at: 4s, fault: old-disks, on: [us-east], to: [rest], for: 5s, by: 2.7s}
