# Flips and a takeover under writes that are retried.
# catches: witness-counted-as-a-copy retry-doubled redirect-as-success
seed: 1
topology: 2x1w
latency: 40ms
workloads: [ledger, owned]
size: {rate: 100}
length: 10s
steps:
  - {at: 2s, fault: flip, on: [eu-west]}
  - {at: 3500ms, fault: flip, on: [us-east]}
  - {at: 5s, fault: takeover, on: [owner], for: 2s}
