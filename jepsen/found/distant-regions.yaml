# Regions never connected over a round trip of 1 s: the timeouts for connecting, and for a silent stream, were too short.
seed: 1
topology: 2x1w
latency: 500ms
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: partition, on: [eu-west], to: [rest], for: 5s}
