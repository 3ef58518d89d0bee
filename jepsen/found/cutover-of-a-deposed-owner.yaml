# A takeover dropped a cutover from the catalog after workers had read on, and it was recorded again at later offsets.
seed: 105
topology: 2x1w
latency: 0s
flush: 100ms
workloads: [changes]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 5s
steps:
  - {at: 1s, fault: partition, on: [us-east], to: [rest], for: 3.5s}
