name: bench-steady
parallelism: all
sources:
  - topic: bench-rides
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 5s
    idle_after: 1s
    max_future: none
    key: [cell]
    aggregates:
      rides: count()
      fares: sum(fare)
window: {tumbling: 5m}
