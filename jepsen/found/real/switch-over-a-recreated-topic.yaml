# Before 29df3923, a recreated append-only topic never gets the rows from before a switch.
# The first cut delays the switch. The second keeps us-east from repairing its topic until the switch is over.
seed: 332
topology: 2x1
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 4s, fault: refuse, on: [eu-west], to: [eu-west/kafka], for: 10s}
  - {at: 4.5s, fault: replace, on: [us-east]}
  - {at: 13s, fault: refuse, on: [us-east], to: [us-east/kafka], for: 10s}
  - {at: 13.5s, fault: recreate-topic, on: [us-east]}
