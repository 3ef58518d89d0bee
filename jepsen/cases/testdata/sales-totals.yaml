name: sales-totals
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
window: {global: true, every: 500ms}
retention: 400d
