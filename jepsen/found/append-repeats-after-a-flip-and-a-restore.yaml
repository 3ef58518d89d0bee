# A restored region rejoined while an outlet was open. Its rows kept their epoch, so nothing asked for a repair, and it appended a row again.
seed: 579
topology: 2x1w
latency: 10ms
flush: 100ms
servers: [s3, mirror]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: flip, on: [eu-west]}
  - {at: 4.2s, fault: restore, on: [eu-west], for: 2.2s}
  - {at: 5.7s, fault: bridge, on: [eu-west], to: [us-east], for: 3.8s, beside: true}
