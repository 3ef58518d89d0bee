# Revenue by country, from Avro records that name their schemas by ids of a schema registry.
name: revenue
sources:
  - topic: orders
    format: avro
    framing: confluent
    schema: order.avsc
    time: placed
    key: [country]
    aggregates: {orders: count(), revenue: sum(total), coupons: count(coupon)}
window: {tumbling: 1h}
emit:
  from: every-region
  unreachable: {partial: 400ms}
  sinks:
    - kafka: {topic: revenue, format: avro}
side_outputs: {invalid: {topic: orders-invalid}}
