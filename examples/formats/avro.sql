-- Revenue by country, from Avro records that are all written with one schema.
CREATE SOURCE orders (placed TIMESTAMP, country TEXT, total DOUBLE, coupon TEXT, WATERMARK FOR placed AS placed)
  WITH (format = 'avro', schema = 'order.avsc');

CREATE MATERIALIZED VIEW avro_revenue AS
SELECT window_start, country, count(*) AS orders, sum(total) AS revenue, count(coupon) AS coupons
FROM TUMBLE(orders, placed, INTERVAL '1' HOUR) GROUP BY window_start, country;
