-- The average winning price of each seller's last ten auctions.
CREATE SOURCE auction (id BIGINT, seller BIGINT, expires TIMESTAMP, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE bid (auction BIGINT, price BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q6 WITH (retention = 'forever') AS
WITH bids AS (
  SELECT a.id, a.seller, b.price, b.date_time
  FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
), won AS (
  SELECT id, seller, price, date_time
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY price DESC, date_time) AS place FROM bids) AS ranked
  WHERE place = 1
)
SELECT seller, avg(price) AS price
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY date_time DESC, id DESC) AS age FROM won) AS recent
WHERE age <= 10
GROUP BY seller;

CREATE SINK FROM q6 WITH (kafka.topic = 'q6', kafka.from = 'owner');
