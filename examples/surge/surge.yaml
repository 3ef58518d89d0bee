# Rides wanted, their fares and the drivers near them, for each cell of a city and every 30 seconds.
name: surge
sources:
  - topic: ride-requests
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 5s
    idle_after: 30s
    key: {cell: "geohash(lat, lon, 6)"}
    aggregates:
      requests: count()
      fares: sum(decimal(fare, 2))
  - topic: driver-pings
    format: json
    time: {field: ts, unit: ms}
    key: {cell: "geohash(lat, lon, 6)"}
    aggregates:
      drivers: distinct(driver_id)
window: {tumbling: 30s}
allowed_lateness: 1m
derive: {surge: "requests / max(drivers, 1)"}
emit:
  # Active-active: each region sends all rows to its own Kafka, and goes on without a region that is down.
  unreachable: {partial: 400ms}
  sinks:
    - kafka: {topic: surge, form: rows}
