# Before 089a0c6c, a deposed owner adds a registry entry after its successor's, and the regions then disagree on whether the job is paused.
# While us-east distrusts its clock, it copies the registry and does not learn that it is deposed. The command to resume the job goes to us-east.
seed: 97
topology: 2x1
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: split, on: [owner], for: 1s}
  - {at: 2.5s, fault: clock-drift, on: [us-east], for: 22s, by: 20%, beside: true}
  - {at: 4s, fault: pause, on: [eu-west], for: 10s}
