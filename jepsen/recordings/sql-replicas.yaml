# A ttl, windows and an appended stream, on three replicas.
seed: 39
topology: 2x3w
workloads: [random]
size: {jobs: 3, rate: 4}
length: 8s
