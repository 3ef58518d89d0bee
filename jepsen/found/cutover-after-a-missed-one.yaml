# A cutover went by a generation that was catching up, and the next one appended rows again that an earlier one had sent.
seed: 11259
topology: 2x1
latency: 0s
flush: 300ms
servers: [s3]
workloads: [changes]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 3s, fault: old-disks, on: [owner], to: [rest], for: 3s, by: 2.3s}
  - {at: 9.1s, fault: old-disks, on: [us-east], to: [rest], for: 5s, by: 1.9s}
  - {at: 15.4s, fault: flip, on: [follower], beside: true}
