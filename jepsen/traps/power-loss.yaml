# Nodes lose power while they acknowledge writes.
# catches: acknowledged-before-fsync
seed: 1
topology: 1x1
workloads: [ledger]
size: {rate: 100}
length: 8s
steps:
  - {at: 2s, fault: power-loss, on: [all], for: 200ms}
  - {at: 5s, fault: power-loss, on: [all], for: 200ms}
