name: rides-bridged-sessions
sources:
  - topic: ride-requests
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 3s
    max_future: 1h
    key: [rider]
    aggregates:
      requests: count()
      fares: sum(fare)
      first_fare: first(fare)
      last_fare: last(fare)
window: {session: 6s}
allowed_lateness: 2m
having: "requests != 2"
retention: 400d
