# Folds with timers.
seed: 4
topology: 2x1w
workloads: [folds]
size: {rate: 6}
length: 8s
