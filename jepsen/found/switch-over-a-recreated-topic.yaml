# A switch took rows that a recreated topic of appends lacked for corrections, and never appended them.
seed: 612
topology: 2x1
latency: 0s
flush: 0s
servers: [mirror]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: recreate-topic, on: [owner]}
  - {at: 3s, fault: recreate-topic, on: [eu-west]}
  - {at: 3.6s, fault: replace, on: [owner]}
  - {at: 4.1s, fault: recreate-topic, on: [owner]}
  - {at: 4.6s, fault: replace, on: [owner]}
  - {at: 7s, fault: freeze, on: [eu-west], for: 2.3s}
