# Two nodes could not reach each other while the third reached both, and rows stopped until the cut ended.
seed: 521
topology: 1x3
latency: 0s
flush: 300ms
servers: [s3]
workloads: [random]
size: {shards: 4, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 4.6s, fault: partition, on: [us-east/leader], to: [webhook], for: 500ms}
  - {at: 5.4s, fault: replace, on: [owner]}
  - {at: 6.3s, fault: bridge, on: [us-east/3], to: [us-east/2], for: 3.5s}
  - {at: 8s, fault: bridge, on: [us-east/2], to: [us-east/3], for: 10.1s}
