# Some of many partitions are idle at the start, and come behind the others.
# catches: watermark-goes-back
seed: 1
topology: 2x1
latency: 10ms
workloads: [windows]
size: {shards: 3, partitions: 32}
length: 20s
