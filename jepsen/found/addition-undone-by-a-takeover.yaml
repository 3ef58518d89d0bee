# An owner that was cut off added a region, and a takeover undid that. The region ran, and nobody else counted its events.
seed: 2445
topology: 2x1w
latency: 10ms
flush: 300ms
servers: []
workloads: [random]
size: {shards: 8, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1, parallelism: 2}
length: 10s
steps:
  - {at: 2s, fault: repair, on: [owner]}
  - {at: 3.3s, fault: rescale, on: [eu-west], by: 4shards}
  - {at: 3.5s, fault: remove-region, on: [owner], for: 4.2s}
  - {at: 3.9s, fault: mute, on: [us-east], to: [rest], for: 11.2s, beside: true}
  - {at: 6.7s, fault: rescale, on: [eu-west], by: 8shards, beside: true}
