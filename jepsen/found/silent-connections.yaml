# All connections to the broker went silent, and the node waited for a timeout on each in turn.
seed: 434
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 10000}
length: 15s
steps:
  - {at: 2s, fault: repair, on: [eu-west]}
  - {at: 2.3s, fault: kill, on: [us-east], for: 8.6s}
  - {at: 2.7s, fault: mute, on: [eu-west], to: [rest], for: 7.5s}
  - {at: 12.6s, fault: replace, on: [owner]}
  - {at: 13.5s, fault: replace, on: [owner]}
  - {at: 14.3s, fault: hang, on: [owner], to: [owner/kafka], for: 5s}
