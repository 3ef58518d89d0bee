# Two owners send rows, and one tells the other afterwards.
# catches: retracted-twice
seed: 1
topology: 2x1
workloads: [sinks]
length: 12s
steps:
  - {at: 5s, fault: split, on: [owner], for: 6s}
