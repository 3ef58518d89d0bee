# Tumbling windows that expire, and three other kinds.
seed: 1
topology: 2x1w
workloads: [windows]
size: {jobs: 4, rate: 6}
length: 8s
