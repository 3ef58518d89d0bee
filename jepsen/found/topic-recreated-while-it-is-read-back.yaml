# A sink's topic was recreated while a writer read it back. The writer took the empty topic for an open transaction, and waited for 90 s.
seed: 381
topology: 2x1w
latency: 40ms
flush: 100ms
servers: [mirror]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: kill-server, on: [us-east/kafka], for: 4.9s}
  - {at: 2.3s, fault: recreate-topic, on: [owner]}
  - {at: 2.6s, fault: kill-server, on: [owner/kafka], for: 2.3s}
