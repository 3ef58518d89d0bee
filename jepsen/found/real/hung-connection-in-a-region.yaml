# Before 8ca6dc85, rows stop for about 7 s after the leader's connections hang, where 6 s are promised.
# With real processes the availability check allows 15 s more, so the schedule holds. The report shows the gap.
seed: 521
topology: 1x3
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 22s
steps:
  - {at: 6s, fault: hang, on: [us-east/leader], to: [peers], for: 900ms}
