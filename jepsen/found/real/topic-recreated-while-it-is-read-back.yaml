# Before a469b864, the sink gets no rows for 90 s, and us-east logs "work is due and does not move".
# After the restart it reads the topic back, which takes seconds over the slow link.
seed: 381
topology: 2x1
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 1, rate: 40, value: 100, speed: 1}
length: 10s
steps:
  - {at: 17s, fault: slow-link, on: [us-east], to: [us-east/kafka], for: 19s, by: 128kbit}
  - {at: 20s, fault: restart, on: [us-east]}
  - {at: 31s, fault: recreate-topic, on: [us-east]}
