# A restart lost the state that a waiting row is compared with, so an unchanged row was upserted again.
seed: 938
topology: 2x1w
latency: 0s
flush: 100ms
servers: []
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 10, value: 100, speed: 1}
length: 30s
steps:
  - {at: 2s, fault: restart, on: [eu-west]}
  - {at: 3.4s, fault: restart, on: [us-east]}
  - {at: 5.1s, fault: restart, on: [eu-west]}
  - {at: 7.2s, fault: restart, on: [us-east]}
  - {at: 9s, fault: restart, on: [eu-west]}
  - {at: 10.4s, fault: restart, on: [us-east]}
  - {at: 12.1s, fault: restart, on: [eu-west]}
  - {at: 14.2s, fault: restart, on: [us-east]}
  - {at: 16s, fault: restart, on: [eu-west]}
  - {at: 17.4s, fault: restart, on: [us-east]}
  - {at: 19.1s, fault: restart, on: [eu-west]}
  - {at: 21.2s, fault: restart, on: [us-east]}
  - {at: 23s, fault: restart, on: [eu-west]}
  - {at: 24.4s, fault: restart, on: [us-east]}
  - {at: 26.1s, fault: restart, on: [eu-west]}
  - {at: 28.2s, fault: restart, on: [us-east]}
