# Revenue by country, from Protobuf records.
name: protobuf-revenue
sources:
  - topic: orders
    format: protobuf
    schema: order.proto
    time: placed
    key: [country]
    aggregates: {orders: count(), revenue: sum(total), coupons: count(coupon)}
window: {tumbling: 1h}
