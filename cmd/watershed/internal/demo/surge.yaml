# Demand, takings and drivers of every cell of a city, in windows of five seconds.
name: surge
sources:
  - topic: ride-requests
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 1s
    max_future: 1m
    idle_after: 3s
    where: "fare > 0"
    key: {cell: "geohash(lat, lon, 6)"}
    aggregates:
      requests: count()
      fares: sum(fare)
  - topic: driver-pings
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 1s
    max_future: 1m
    idle_after: 3s
    key: {cell: "geohash(lat, lon, 6)"}
    aggregates:
      drivers: distinct(driver_id)
window: {tumbling: 5s}
allowed_lateness: 3s
retention: 24h
derive: {surge: "requests / max(drivers, 1)"}
having: "requests > 0"
emit:
  unreachable: {partial: auto}
  sinks:
    - kafka: {topic: surge, form: rows}
    - kafka: {topic: surge-prices}
side_outputs: {late: {topic: surge-late}, implausible: {topic: surge-implausible}, invalid: {topic: surge-invalid}}
