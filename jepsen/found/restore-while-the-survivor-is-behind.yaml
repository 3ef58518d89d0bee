# A second fault left the only survivor behind when the owner lost its disks. The test's operator did not force the takeover.
seed: 1095
topology: 2x1w
latency: 0s
flush: 300ms
servers: [s3, mirror, archive]
workloads: [random]
forms: default
size: {shards: 1, partitions: 2, jobs: 2, sinks: 1, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: clock-step, on: [owner], for: 1.1s, by: -5s}
  - {at: 5.4s, fault: restore, on: [us-east], for: 3.9s}
  - {at: 5.6s, fault: failed-disk, on: [owner], for: 5.7s, beside: true}
