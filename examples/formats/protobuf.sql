-- Revenue by country, from Protobuf records.
CREATE SOURCE orders (placed TIMESTAMP, country TEXT, total DOUBLE, coupon TEXT, WATERMARK FOR placed AS placed)
  WITH (format = 'protobuf', schema = 'order.proto');

CREATE MATERIALIZED VIEW protobuf_revenue AS
SELECT window_start, country, count(*) AS orders, sum(total) AS revenue, count(coupon) AS coupons
FROM TUMBLE(orders, placed, INTERVAL '1' HOUR) GROUP BY window_start, country;
