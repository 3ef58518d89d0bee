# A replay began before a dead region counted as lost, and never read its mirrored topics. The switch to it lost the region's last records.
seed: 23
topology: 2x1w
latency: 10ms
flush: 0s
servers: [mirror]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: abandon-region, on: [eu-west], for: 5s}
  - {at: 7.1s, fault: replace, on: [owner], beside: true}
  - {at: 9s, fault: replace, on: [owner]}
