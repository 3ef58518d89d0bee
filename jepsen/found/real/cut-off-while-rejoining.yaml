# Before 457d9826, us-east sends no rows until the cut ends, and logs "the sink holds rows of a newer epoch".
# The slow disk stretches the time between the response to its request to rejoin and the first message that it takes from the owner.
seed: 9
topology: 2x1
latency: 40ms
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: split, on: [owner], for: 2s}
  - {at: 4s, fault: slow-disk, on: [us-east], for: 6s, by: 500ms}
  - {at: 6s, fault: refuse, on: [eu-west], to: [rest], for: 35s}
