CREATE SOURCE orders (customer TEXT, product TEXT, price INT, ts TIMESTAMP, WATERMARK FOR ts AS ts)
  WITH (format = 'json');

CREATE MATERIALIZED VIEW sales WITH (scope = 'region') AS
SELECT window_start, product, sum(price) AS revenue, count(DISTINCT customer) AS buyers
FROM TUMBLE(orders, ts, INTERVAL '1' MINUTE) GROUP BY window_start, product;

CREATE SINK FROM sales WITH (kafka.topic = 'sales');
