# Corrections and folds, and no fault.
# catches: correction-ranks-equal fold-takes-a-slot-again
seed: 2
topology: 1x1
workloads: [sinks, folds]
length: 10s
