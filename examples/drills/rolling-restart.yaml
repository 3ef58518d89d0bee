# Patch day: the nodes of a region are restarted one after another, each when all shards have a leader again, and then those of
# the other one. Clients go on with the nodes that are up.
name: rolling-restart
deployment: {regions: [us-east, eu-west], nodes: 3, shards: 4}
steps:
  - load: {values: region, counters: true}
  - wait: 2s
  - restart: $owner
  - restart: $standby
  - wait: {until: written}
expect: {recover: 15s, lost: 0, doubled: 0, divergence: 0, complete: 30s}
