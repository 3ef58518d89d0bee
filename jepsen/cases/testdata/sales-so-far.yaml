name: sales-so-far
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
window: {cumulative: 1d, every: 2h, zone: Europe/Zurich}
allowed_lateness: 3h
retention: 400d
