# An owner acknowledged commands that only it held, and the other region then took the catalog over without them.
seed: 3
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [registry]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 30s
steps:
  - {at: 3s, fault: partition, on: [us-east], to: [eu-west], for: 22s}
  - {at: 18s, fault: partition, on: [us-east], to: [rest], for: 7s}
