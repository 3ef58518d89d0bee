# A region could not be removed while a job there wrote the topic that another one reads.
seed: 67
topology: 2x1
latency: 0s
flush: 100ms
servers: [mirror]
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: flip, on: [follower]}
  - {at: 4s, fault: flip, on: [follower]}
  - {at: 4.1s, fault: freeze, on: [owner], for: 1.2s}
  - {at: 7.8s, fault: remove-region, on: [owner], for: 1.7s}
  - {at: 12.2s, fault: slow-link, on: [eu-west], to: [clients], for: 8.8s, by: 64kbit, beside: true}
