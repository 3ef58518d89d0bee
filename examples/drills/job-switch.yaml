# A job is changed while events arrive in both regions: at the next window, back again, and for all of its history. Between the
# switches the registry changes hands. Every event is counted once, although the versions have windows of different lengths.
name: job-switch
deployment: {regions: [us-east, eu-west], nodes: 1, shards: 4}
steps:
  - load: {events: true}
  - wait: 2s
  - switch: next
  - flip: $standby
  - switch: undo
  - wait: 2s
  - switch: next
  - switch: earliest
  - flip: $owner
expect: {recover: 5s, lost: 0, doubled: 0, complete: 30s}
