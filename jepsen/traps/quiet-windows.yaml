# Late, wrong and future records, and no fault.
# catches: future-moves-watermark filtered-first session-joins-at-the-gap
seed: 1
topology: 1x1
workloads: [windows]
size: {jobs: 8, rate: 100}
length: 10s
