# A region that is sick, and not dead: the owner's nodes run and keep their leases, but their Kafka stops responding. Only the owner
# writes the canary's topic, so it hands its shards over by itself, and rows go on in the other region. Then its Kafka is back, and it
# gets its shards back as planned.
name: sick-region
deployment: {regions: [us-east, eu-west], nodes: 1, shards: 4}
steps:
  - load: {values: quorum, counters: true, events: true, emit: {from: owner, unreachable: {partial: 400ms}}}
  - wait: {until: sent}
  - block: $owner
  - wait: {until: owned, by: $standby}
  - wait: {until: sent}
  - unblock: $owner
  - wait: {until: agreed}
  - wait: {until: sent}
  - flip: $owner
  - wait: 2s
expect: {recover: 5s, rto: 10s, lost: 0, doubled: 0, divergence: 0, complete: 30s}
