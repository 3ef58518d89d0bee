# Every kind of key-value table, on three replicas.
seed: 5
topology: 2x3w
workloads: [crdts, ledger, owned]
size: {rate: 6}
length: 8s
