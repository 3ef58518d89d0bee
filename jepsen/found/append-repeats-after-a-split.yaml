# A part of a split shard appended a row again, or rejected it as removed while it was catching up.
seed: 1003
topology: 2x1w
latency: 40ms
flush: 100ms
servers: [s3]
workloads: [random]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 15s
steps:
  - {at: 2s, fault: recreate-topic, on: [owner]}
  - {at: 3s, fault: recreate-topic, on: [us-east]}
  - {at: 3.5s, fault: kill, on: [eu-west], for: 3.2s}
  - {at: 9.1s, fault: split-shards, for: 3.6s}
