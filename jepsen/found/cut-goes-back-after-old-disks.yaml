# A region on old disks was cut off, and with `partial` took its upsert topic back in the other region's records.
seed: 1035
topology: 2x1w
latency: 0s
flush: 300ms
servers: [archive]
workloads: [matrix]
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 3s, fault: old-disks, on: [eu-west], to: [rest], for: 3s, by: 2.1s}
