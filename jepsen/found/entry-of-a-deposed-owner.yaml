# A deposed owner added to the registry after an entry of its successor. No other region took that, and a switch waited for ever.
seed: 643
topology: 2x1
latency: 0s
flush: 300ms
servers: [mirror, archive]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: split, on: [owner], for: 5s}
  - {at: 5.2s, fault: replace, on: [owner], beside: true}
