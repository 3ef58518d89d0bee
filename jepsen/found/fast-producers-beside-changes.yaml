# Producers' clocks were ahead, and a cut that waited for Debezium's commits then left out records that had been acknowledged two seconds earlier.
seed: 6001
topology: 2x1w
latency: 0s
flush: 300ms
servers: []
workloads: [matrix]
size: {shards: 2, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1, parallelism: 1}
length: 12s
steps:
  - {at: 3s, fault: fast-producers, on: [owner], for: 2.2s, by: 3s}
  - {at: 7.9s, fault: pause, on: [us-east], for: 4.1s}
