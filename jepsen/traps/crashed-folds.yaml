# Folds go on from their cursors.
# catches: fold-cursor-ignored
seed: 2
topology: 1x1
workloads: [folds]
length: 12s
steps:
  - {at: 4s, fault: kill, on: [us-east], for: 500ms}
  - {at: 10s, fault: kill, on: [us-east], for: 500ms}
