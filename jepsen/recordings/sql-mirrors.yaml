# A lookup, windows and a ranking, with the mirrors that consumer groups need.
seed: 33
topology: 2x1w
servers: [mirror]
workloads: [random]
forms: default
size: {jobs: 3, rate: 4}
length: 8s
