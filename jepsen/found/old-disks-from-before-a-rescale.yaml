# An owner on old disks accepted changes while it was cut off. That took a finished rescale back, and with it the other region's state.
seed: 2145
topology: 2x1
latency: 0s
flush: 300ms
servers: [mirror]
workloads: [random]
forms: default
size: {shards: 4, partitions: 2, jobs: 2, sinks: 2, rate: 4, value: 100, speed: 1, parallelism: 1}
length: 22s
steps:
  - {at: 13.054s, fault: rescale, on: [owner], by: 2shards}
  - {at: 15s, fault: old-disks, on: [owner], to: [rest], for: 5s, by: 2.1s}
  - {at: 18.109s, fault: rescale, on: [us-east], by: 4shards, beside: true}
  - {at: 18.8s, fault: pause, on: [owner], for: 3s, beside: true}
