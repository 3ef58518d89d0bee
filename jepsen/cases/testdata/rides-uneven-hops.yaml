name: rides-uneven-hops
sources:
  - topic: ride-requests
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 5s
    max_future: 1h
    where: "fare > 0"
    key: {cell: "geohash(lat, lon, 6)"}
    aggregates:
      requests: count()
      fares: sum(fare)
      riders: distinct(rider)
window: {hopping: 50s, every: 15s, offset: -4s}
allowed_lateness: 10s
retention: 400d
