# Revenue by country, from Avro records that are all written with one schema.
name: avro-revenue
sources:
  - topic: orders
    format: avro
    schema: order.avsc
    time: placed
    key: [country]
    aggregates: {orders: count(), revenue: sum(total), coupons: count(coupon)}
window: {tumbling: 1h}
