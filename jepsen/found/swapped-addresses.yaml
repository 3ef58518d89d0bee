# Nodes restarted with each other's addresses. One counted its own vote twice, led without the last writes, and those were lost.
seed: 1
topology: 1x3
latency: 0s
flush: 300ms
workloads: [ledger]
size: {shards: 4, partitions: 2, jobs: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: swap-addresses, on: [us-east], for: 16s}
