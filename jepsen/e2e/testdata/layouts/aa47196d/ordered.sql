CREATE MATERIALIZED VIEW ordered AS
SELECT window_start, shop, percentile_cont(0.5) WITHIN GROUP (ORDER BY units) AS middle, percentile_disc(0.5) WITHIN GROUP (ORDER BY price) AS usual,
  mode() WITHIN GROUP (ORDER BY item) AS favourite, CAST('A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A1' || CAST(count(*) AS TEXT) AS UUID) AS receipt
FROM TUMBLE(sales, ts, INTERVAL '1' MINUTE) GROUP BY window_start, shop;
