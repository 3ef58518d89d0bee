# Topics, folders, a webhook and side outputs.
seed: 2
topology: 2x1w
workloads: [sinks]
size: {rate: 6}
length: 8s
