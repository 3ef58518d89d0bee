# A bad cable: the link between two of three regions comes and goes. Each end still reaches the third region, so somebody owns
# every shard all the time, or soon again; counters are written on both sides and agree when the link stays.
name: flapping-link
deployment: {regions: [us-east, eu-west, sa-south], nodes: 1, shards: 4}
steps:
  - load: {values: quorum, counters: true, events: true}
  - wait: 2s
  - repeat: 5
    steps:
      - cut: [$owner, $standby]
      - wait: 700ms
      - heal: [$owner, $standby]
      - wait: 300ms
  - wait: {until: joined}
  - wait: {until: written}
expect: {recover: 15s, lost: 0, doubled: 0, divergence: 0, complete: 30s}
