# A region continued the known partitions of an isolated one from the mirror, and its cuts lacked the new partition.
seed: 1045
topology: 2x1w
latency: 10ms
flush: 0s
servers: [mirror]
workloads: [matrix]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: add-partition}
  - {at: 4s, fault: add-partition}
  - {at: 4.5s, fault: isolate, on: [us-east], for: 17.3s, by: 11.4s}
  - {at: 11.7s, fault: flip, on: [follower]}
