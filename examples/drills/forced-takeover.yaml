# A bad night with two regions and no witness: the link breaks, then the region that owns everything dies with writes that the
# other one never got. Nobody takes over by himself there, so an operator forces it. What `region` durability cost stands in the
# divergence ledger when the dead region is back: each acknowledged write is there or in the ledger, none is lost.
name: forced-takeover
deployment: {regions: [us-east, eu-west], nodes: 1, shards: 4}
steps:
  - load: {values: region, counters: true, rate: 100}
  - wait: 2s
  - cut: [$owner, $standby]
  - wait: 300ms
  - kill: $owner
  - heal: [$owner, $standby]
  - force: $standby
  - wait: {until: written}
  - restart: $owner
  - wait: {until: joined}
  - flip: $owner
  - wait: {until: written}
expect: {recover: 30s, lost: 0, doubled: 0, divergence: 1000, complete: 30s}
