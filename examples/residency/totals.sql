CREATE TABLE sales (product TEXT, revenue BIGINT) WITH (format = 'json', envelope = 'regional-rows');

CREATE MATERIALIZED VIEW totals AS
SELECT product, sum(revenue) AS revenue FROM sales GROUP BY product;
