# Sinks and side outputs go on from their cursors.
# catches: aside-twice
seed: 2
topology: 2x1
workloads: [sinks]
length: 8s
steps:
  - {at: 4s, fault: kill, on: [us-east], for: 1s}
  - {at: 7s, fault: partition, on: [us-east], to: [us-east/kafka], for: 3s}
  - {at: 9s, fault: kill, on: [us-east], for: 1s}
  - {at: 12s, fault: partition, on: [us-east], to: [rest], for: 6s}
  - {at: 15s, fault: kill, on: [us-east], for: 1s}
