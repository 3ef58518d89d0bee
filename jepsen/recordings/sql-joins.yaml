# Interval joins and a regional job, with a shared folder.
seed: 38
topology: 2x1w
workloads: [random]
forms: default
size: {jobs: 3, sinks: 2, rate: 4}
length: 8s
