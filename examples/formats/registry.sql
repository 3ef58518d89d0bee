-- Revenue by country, from Avro records that name their schemas by ids of a schema registry.
CREATE SOURCE orders (placed TIMESTAMP, country TEXT, total DOUBLE, coupon TEXT, WATERMARK FOR placed AS placed)
  WITH (format = 'avro', framing = 'confluent', schema = 'order.avsc');

CREATE MATERIALIZED VIEW revenue WITH (emit.unreachable.partial = '400ms', side_outputs.invalid.topic = 'orders-invalid') AS
SELECT window_start, country, count(*) AS orders, sum(total) AS revenue, count(coupon) AS coupons
FROM TUMBLE(orders, placed, INTERVAL '1' HOUR) GROUP BY window_start, country;

CREATE SINK FROM revenue WITH (kafka.topic = 'revenue', kafka.format = 'avro');
