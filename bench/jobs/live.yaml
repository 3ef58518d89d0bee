name: bench-live
parallelism: all
sources:
  - topic: bench-live
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 2s
    max_future: none
    key: [cell]
    aggregates:
      rides: count()
      fares: sum(fare)
window: {tumbling: 5s}
allowed_lateness: 5s
emit:
  from: owner
  unreachable: wait
  sinks:
    - kafka: {topic: bench-rows}
