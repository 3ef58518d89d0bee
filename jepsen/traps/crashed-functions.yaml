# Folds and pipes go on from their cursors.
# catches: fold-cursor-ignored fold-forgets-between-steps-only pipe-rows-before-the-cursor
seed: 2
topology: 1x1
workloads: [folds, pipes]
size: {partitions: 4, rate: 60}
length: 12s
steps:
  - {at: 4s, fault: kill, on: [us-east], for: 300ms}
  - {at: 7s, fault: kill, on: [us-east], for: 300ms}
  - {at: 10s, fault: kill, on: [us-east], for: 300ms}
