# An added region waited for good for the older windows of a regional job, of which regions exchange nothing.
seed: 9170
topology: 2x1w
latency: 10ms
flush: 0s
servers: [mirror]
workloads: [random]
forms: default
timeouts: init
size: {shards: 32, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: partition, on: [owner], to: [rest], for: 1.2s}
  - {at: 2.7s, fault: replace, on: [us-east]}
  - {at: 3.8s, fault: flip, on: [follower]}
  - {at: 5.5s, fault: abandon-region, on: [owner], for: 400ms}
  - {at: 7.9s, fault: flip, on: [eu-west], beside: true}
