# After a step of the writer's clock, a chained table kept the first of the upserts that shared their partition's greatest time.
seed: 9920
topology: 2x1w
latency: 0s
flush: 0s
servers: [s3, mirror]
workloads: [random]
forms: default
timeouts: init
size: {shards: 32, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1, parallelism: 32}
length: 10s
steps:
  - {at: 4.5s, fault: clock-step, on: [owner], for: 1.8s, by: 10m}
  - {at: 7.3s, fault: replace, on: [eu-west]}
