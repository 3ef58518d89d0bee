# Orders, pieces and their mean price for each country and hour, from a CSV export.
name: revenue
sources:
  - topic: orders
    format: csv
    time: {field: ordered_at, layout: "2006-01-02 15:04:05", zone: UTC}
    key: [country]
    aggregates:
      orders: count()
      pieces: sum(quantity)
      mean_price: avg(decimal(price, 2))
window: {tumbling: 1h}
