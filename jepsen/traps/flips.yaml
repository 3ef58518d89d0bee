# Rows are not sent again after a flip.
# catches: sends-without-an-account
seed: 1
topology: 2x1
workloads: [sinks]
length: 10s
steps:
  - {at: 5s, fault: flip, on: [eu-west]}
  - {at: 8s, fault: flip, on: [us-east]}
