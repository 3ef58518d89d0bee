# What was sold of each article: every element of an order's items counts by itself.
name: articles
sources:
  - topic: orders
    format: json
    explode: items
    columns: {items.price: decimal(2), items.count: int}
    time: placed
    key: {sku: items.sku}
    aggregates: {pieces: sum(items.count), revenue: sum(items.count * items.price), countries: distinct(country)}
window: {tumbling: 1d}
