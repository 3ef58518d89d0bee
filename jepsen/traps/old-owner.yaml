# The owner comes back on disks from when it was the only copy.
# catches: trusts-old-disks
seed: 1
topology: 2x1w
workloads: [ledger, owned]
length: 8s
steps:
  - {at: 2s, fault: kill, on: [eu-west], for: 5s}
  - {at: 12s, fault: old-disks, on: [us-east], to: [rest], for: 4s, by: 6s}
