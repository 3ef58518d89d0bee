# A leaving region went on copying a job's topic for another job, so its removal was refused for ever.
seed: 482
topology: 2x1
latency: 10ms
flush: 100ms
servers: [mirror, archive]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: remove-region, on: [owner], for: 1s}
  - {at: 3.8s, fault: power-loss, on: [us-east], for: 800ms, beside: true}
  - {at: 7.2s, fault: power-loss, on: [owner], for: 10.1s}
