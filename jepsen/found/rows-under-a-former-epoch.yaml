# A restarted region sent its rows before it had heard of the takeover, so the other region's older versions outranked them.
seed: 657
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: takeover, on: [owner], for: 1s}
  - {at: 4.2s, fault: repair, on: [owner], beside: true}
  - {at: 6s, fault: takeover, on: [owner], for: 3.3s}
