# A bad night: of three regions the one that owns everything dies at once. The others take over by themselves, clients go on
# there, and not one write of `quorum` durability is lost. Then the dead region comes back, catches up, and gets its shards back
# as planned. Without its `emit`, the canary job does what your jobs do by default.
name: region-loss
deployment: {regions: [us-east, eu-west, sa-south], nodes: 1, shards: 4}
steps:
  - load: {values: quorum, counters: true, events: true, emit: {unreachable: {partial: 400ms}}}
  - wait: 2s
  - kill: $owner
  - wait: {until: owned}
  - wait: {until: written}
  - wait: {until: sent}
  - restart: $owner
  - wait: {until: joined}
  - flip: $owner
  - wait: 2s
expect: {recover: 5s, rto: 5s, lost: 0, doubled: 0, divergence: 0, complete: 30s}
