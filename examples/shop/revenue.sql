-- For each country and hour: exact revenue, the amount that 90% of orders stay within, customers, and the most ordered items.
CREATE SOURCE orders (
  ordered_at TIMESTAMP, customer BIGINT, country TEXT, item TEXT, quantity INT, price DECIMAL(10,2),
  WATERMARK FOR ordered_at AS ordered_at - INTERVAL '5' SECOND
) WITH (topic = 'orders', format = 'json');

CREATE MATERIALIZED VIEW revenue AS
SELECT window_start, country,
  sum(quantity * price)           AS revenue,
  quantile(quantity * price, 0.9) AS p90_order,
  approx_count_distinct(customer) AS customers,
  topk(item, 2)                   AS top_items
FROM TUMBLE(orders, ordered_at, INTERVAL '1' HOUR)
GROUP BY window_start, country;
