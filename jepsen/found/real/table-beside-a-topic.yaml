# In cb6af059, a table beside an upsert topic is never written again once its first region is lost. Each region is lost here in turn,
# for longer than the table may stand still.
seed: 2
topology: 2x1w
latency: 0s
flush: 100ms
servers: [postgres]
workloads: [database]
size: {shards: 2, partitions: 1, jobs: 1, rate: 20, value: 100, speed: 1}
length: 79s
steps:
  - {at: 3s, fault: region-loss, on: [us-east], for: 32s, by: 1s}
  - {at: 45s, fault: region-loss, on: [eu-west], for: 32s, by: 1s}
