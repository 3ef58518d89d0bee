# A restored region began a converted generation where its trimmed topics did, since the original was deleted. It lost their history.
seed: 101
topology: 2x1w
latency: 0s
flush: 100ms
servers: [s3]
workloads: [changes]
size: {shards: 2, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 5s
steps:
  - {at: 0.3s, fault: restore, on: [eu-west], for: 4s}
