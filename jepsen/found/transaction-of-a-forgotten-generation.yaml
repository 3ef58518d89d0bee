# A region was killed in a transaction of a generation that its old disks did not know. Nothing fenced that one, so the topic stood still.
seed: 6
topology: 2x1w
latency: 0s
flush: 300ms
workloads: [changes]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 14s
steps:
  - {at: 4s, fault: old-disks, on: [us-east], to: [rest], for: 5s, by: 2.7s}
