# Flushes that are sent again to the next leader.
# catches: duplicate-applied
seed: 1
topology: 1x3
workloads: [windows]
length: 8s
steps:
  - {at: 2s, fault: freeze, on: [us-east/leader], for: 2s}
  - {at: 5s, fault: kill, on: [us-east/leader], for: 1s}
  - {at: 8s, fault: partition, on: [us-east/leader], to: [peers], for: 2s}
