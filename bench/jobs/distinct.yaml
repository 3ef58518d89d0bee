name: bench-fill
parallelism: all
sources:
  - topic: bench-rides
    format: json
    time: {field: ts, unit: ms}
    max_future: none
    key: [cell]
    aggregates:
      riders: distinct(rider)
window: {tumbling: 1d}
