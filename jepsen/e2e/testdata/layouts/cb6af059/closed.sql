CREATE MATERIALIZED VIEW closed AS
SELECT window_start, shop, count(*) AS n, sum(price) AS total
FROM TUMBLE(sales, ts, INTERVAL '1' MINUTE) GROUP BY window_start, shop EMIT ON WINDOW CLOSE;
