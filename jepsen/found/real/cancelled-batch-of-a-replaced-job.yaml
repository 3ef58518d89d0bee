# Before 196d5a0f, a replaced generation never ends its cancelled batch, and the new generation sends no rows.
# eu-west loses its broker with a batch open, which also delays the switch. us-east then loses its own, so the job holds partial rows at the switch.
seed: 195
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 8, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: delay, on: [us-east], to: [us-east/kafka], for: 5.1s, by: 500ms}
  - {at: 7s, fault: partition, on: [eu-west], to: [eu-west/kafka], for: 4s}
  - {at: 7.2s, fault: replace, on: [us-east]}
  - {at: 10.9s, fault: refuse, on: [eu-west], to: [eu-west/kafka], for: 6s}
  - {at: 14s, fault: refuse, on: [us-east], to: [us-east/kafka], for: 16s}
