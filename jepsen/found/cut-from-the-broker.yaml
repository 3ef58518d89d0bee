# Rows stalled while one region was cut off from its broker, and another was mute.
seed: 45
topology: 3x1
latency: 10ms
flush: 100ms
servers: [mirror]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: partition, on: [owner], to: [rest], for: 3.5s}
  - {at: 3.3s, fault: partition, on: [ap-south], to: [rest], for: 3.1s}
  - {at: 4s, fault: repair, on: [eu-west]}
  - {at: 7.7s, fault: partition, on: [owner], to: [owner/kafka], for: 7.7s}
  - {at: 11.3s, fault: mute, on: [ap-south], to: [rest], for: 3.4s}
