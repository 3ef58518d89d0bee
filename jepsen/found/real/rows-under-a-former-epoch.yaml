# Before e2e1235c, a partial row of eu-west under the new epoch outranks the complete row of us-east under the former one.
# While us-east distrusts its clock, it gets the records of eu-west and does not learn of the takeover.
seed: 378
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 8, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: clock-drift, on: [us-east], for: 22s, by: 20%}
  - {at: 11s, fault: partition, on: [us-east], to: [eu-west], for: 5s}
