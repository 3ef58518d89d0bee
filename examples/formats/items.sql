-- What was sold of each article: every element of an order's items counts by itself.
CREATE SOURCE orders (
  placed TIMESTAMP, country TEXT, items ARRAY<ROW<sku TEXT, count INT, price DECIMAL(10,2)>>,
  WATERMARK FOR placed AS placed
) WITH (format = 'json');

CREATE VIEW sold AS SELECT placed, country, item.sku, item.count AS pieces, item.price FROM orders, UNNEST(items) AS item;

CREATE MATERIALIZED VIEW articles AS
SELECT window_start, sku, sum(pieces) AS pieces, sum(pieces * price) AS revenue, count(DISTINCT country) AS countries
FROM TUMBLE(sold, placed, INTERVAL '1' DAY) GROUP BY window_start, sku;
