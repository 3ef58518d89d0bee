# Before 52b3646a, a restored region appends rows again under a fixed epoch. e0d5d2fc removes the cause.
# The bridge keeps windows from closing, so the topic has nothing newer than the checkpoint, and the restore asks for no repair.
seed: 579
topology: 2x1w
latency: 10ms
flush: 100ms
servers: [s3]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 1, rate: 8, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: flip, on: [eu-west]}
  - {at: 8s, fault: restore, on: [eu-west], for: 1s}
  - {at: 8s, fault: bridge, on: [eu-west], to: [us-east], for: 8s, beside: true}
