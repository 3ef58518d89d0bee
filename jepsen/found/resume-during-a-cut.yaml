# An owner that was cut off acknowledged a resume as unchanged, while its successor had paused the job.
seed: 3
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 30s
steps:
  - {at: 2s, fault: pause, on: [us-east], for: 3s}
  - {at: 3s, fault: partition, on: [us-east], to: [eu-west], for: 22s, beside: true}
  - {at: 16s, fault: partition, on: [us-east], to: [rest], for: 9s}
  - {at: 20s, fault: pause, on: [eu-west], for: 1s, beside: true}
