# Pipes go on from their cursors.
# catches: pipe-rows-before-the-cursor
seed: 5
topology: 1x1
workloads: [pipes]
size: {partitions: 6, rate: 100}
length: 12s
steps:
  - {at: 3s, fault: kill, on: [us-east], for: 300ms}
  - {at: 7s, fault: kill, on: [us-east], for: 300ms}
  - {at: 11s, fault: kill, on: [us-east], for: 300ms}
  - {at: 15s, fault: kill, on: [us-east], for: 300ms}
