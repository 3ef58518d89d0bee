# A changed job found a new partition two looks late, and its windows closed without that. Append topics got false rows.
seed: 6050
topology: 2x1w
latency: 40ms
flush: 0s
servers: [mirror]
workloads: [matrix]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1, parallelism: 1}
length: 5.8s
steps:
  - {at: 3s, fault: replace, on: [us-east]}
  - {at: 5.8s, fault: add-partition}
