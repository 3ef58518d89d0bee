# Joins and top lists. Their sources name neither out_of_orderness nor max_future.
seed: 3
topology: 2x1w
workloads: [stages]
size: {rate: 4}
length: 8s
