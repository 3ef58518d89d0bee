# The old owner acknowledges writes behind a cut.
# catches: ledger-entry-lost
seed: 1
topology: 2x1
workloads: [ledger]
size: {shards: 6, rate: 60}
length: 6s
steps:
  - {at: 2s, fault: split, on: [owner], for: 1s}
