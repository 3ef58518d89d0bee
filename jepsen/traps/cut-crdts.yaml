# Both sides of a cut write, and clients retry across it.
# catches: remove-takes-unseen retry-counted-twice
seed: 1
topology: 2x1
latency: 40ms
workloads: [crdts]
size: {shards: 1, rate: 200}
length: 8s
steps:
  - {at: 2s, fault: partition, on: [us-east], to: [eu-west], for: 4s}
