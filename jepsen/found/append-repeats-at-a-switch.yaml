# A new generation appended a row again that the old one had just appended.
seed: 108
topology: 1x3
latency: 0s
flush: 300ms
servers: [s3, mirror, archive]
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: trim, on: [us-east], for: 3s}
  - {at: 7.6s, fault: replace, on: [owner]}
