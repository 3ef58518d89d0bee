# An application loses its region: the nodes die, and its Kafka stops responding. Its consumer group starts again in the other
# region, with only other brokers. It misses no row, and repeats its last seconds. Later it moves back.
name: consumer-failover
deployment: {regions: [us-east, eu-west], nodes: 1, shards: 4, witness: arbiter}
steps:
  - load: {events: true, emit: {unreachable: {partial: 400ms}}}
  - consume: $owner
  - wait: 10s
  - wait: {until: translated}
  - kill: $owner
  - block: $owner
  - wait: {until: sent}
  - consume: $standby
  - wait: 2s
  - unblock: $owner
  - restart: $owner
  - wait: {until: joined}
  - wait: {until: translated}
  - consume: $owner
  - wait: 2s
# The canary job writes 50 rows a second, so this allows ten seconds for each of the two moves.
expect: {recover: 10s, rto: 10s, lost: 0, doubled: 0, group_repeats: 1000}
