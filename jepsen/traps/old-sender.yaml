# The owner forgets which rows it has sent.
# catches: old-rows-in-their-epoch
seed: 3
topology: 2x1
workloads: [sinks]
length: 12s
steps:
  - {at: 6s, fault: old-disks, on: [us-east], for: 1s, by: 4s}
