name: sales-three-days
sources:
  - topic: sales
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 2h
    max_future: none
    key: [shop]
    aggregates:
      sales: count()
      cents: sum(cents)
      buyers: distinct(buyer)
window: {hopping: 3d, every: 2d, offset: 2h30m, zone: Europe/Zurich}
allowed_lateness: 3h
retention: 400d
