# A Flink script, appended windows and a ranking behind a join.
seed: 22
topology: 2x1w
workloads: [random]
size: {jobs: 3, rate: 4}
length: 8s
