name: bench-fill
sources:
  - topic: bench-rides
    format: json
    time: {field: ts, unit: ms}
    max_future: none
    key: [cell]
    aggregates:
      riders: distinct(rider)
window: {tumbling: 1d}
