-- key: seller
-- Over a ranking of bids, Flink's second ranking keeps bids that were outbid. So the winner is the greatest of price and earliness in one number.
WITH best AS (
  SELECT a.id, a.seller, a.ms, max(b.price * 8192 + 8191 - (b.ms - a.ms)) AS bid
  FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
  GROUP BY a.id, a.seller, a.ms
), won AS (
  SELECT id, seller, bid / 8192 AS price, ms + 8191 - mod(bid, 8192) AS date_time FROM best
)
SELECT seller, avg(CAST(price AS DOUBLE)) AS price
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY date_time DESC, id DESC) AS age FROM won) AS recent
WHERE age <= 10
GROUP BY seller
