# A slow link hid that a region's log had unread records, so its full disk held the windows for longer than promised.
seed: 825
topology: 2x1w
latency: 40ms
flush: 100ms
servers: [archive]
workloads: [random]
size: {shards: 1, partitions: 2, jobs: 2, rate: 4, value: 100, speed: 1}
length: 10s
steps:
  - {at: 2s, fault: slow-link, on: [us-east], to: [rest], for: 8.3s, by: 64kbit}
  - {at: 4s, fault: full-disk, on: [eu-west], for: 7.8s}
