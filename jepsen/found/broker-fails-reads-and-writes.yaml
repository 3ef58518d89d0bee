# A broker failed reads and writes. Its region waited for the one and then for the other, and handed over only after 10 s.
seed: 1346
topology: 2x1w
latency: 10ms
flush: 100ms
servers: [mirror, archive]
workloads: [random]
forms: default
size: {shards: 2, partitions: 2, jobs: 2, sinks: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: flip, on: [follower]}
  - {at: 2.3s, fault: flip, on: [follower]}
  - {at: 3s, fault: pause, on: [eu-west], for: 800ms}
  - {at: 5.4s, fault: flip, on: [eu-west]}
  - {at: 7.3s, fault: pause, on: [eu-west], for: 400ms}
  - {at: 8.2s, fault: flip, on: [follower]}
  - {at: 8.8s, fault: broker-errors, on: [owner/kafka], for: 12.3s, by: KAFKA_STORAGE_ERROR}
