# A topic that was deleted and created again stayed without its rows.
seed: 1
topology: 2x1w
latency: 10ms
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: recreate-topic, on: [us-east]}
  - {at: 4.5s, fault: recreate-topic, on: [owner]}
  - {at: 5s, fault: recreate-topic, on: [eu-west]}
  - {at: 5.3s, fault: recreate-topic, on: [eu-west]}
  - {at: 7.1s, fault: recreate-topic, on: [eu-west]}
  - {at: 7.9s, fault: recreate-topic, on: [owner]}
  - {at: 9.5s, fault: recreate-topic, on: [owner]}
  - {at: 9.6s, fault: recreate-topic, on: [us-east]}
  - {at: 9.7s, fault: recreate-topic, on: [owner]}
  - {at: 10s, fault: recreate-topic, on: [us-east]}
  - {at: 11.9s, fault: recreate-topic, on: [owner]}
  - {at: 12.4s, fault: recreate-topic, on: [eu-west]}
  - {at: 12.8s, fault: recreate-topic, on: [owner]}
