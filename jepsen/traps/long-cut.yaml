# Rows are sent while a region can't be reached.
# catches: unreachable-as-idle
seed: 2
topology: 2x1
workloads: [sinks]
length: 12s
steps:
  - {at: 3s, fault: partition, on: [us-east], to: [rest], for: 8s}
