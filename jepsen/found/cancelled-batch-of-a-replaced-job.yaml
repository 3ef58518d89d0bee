# A replaced generation that holds partial rows never ended its cancelled batch, and its successor waited for that.
seed: 195
topology: 2x1w
latency: 0s
flush: 100ms
servers: [archive]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: takeover, on: [owner], for: 3.1s}
  - {at: 2.1s, fault: replace, on: [eu-west], beside: true}
  - {at: 6.3s, fault: takeover, on: [owner], for: 2.9s}
  - {at: 9.3s, fault: replace, on: [owner], beside: true}
