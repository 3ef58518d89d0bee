-- The winning bid of each auction.
CREATE SOURCE auction (id BIGINT, item_name TEXT, description TEXT, initial_bid BIGINT, reserve BIGINT, seller BIGINT,
  category BIGINT, extra TEXT, expires TIMESTAMP, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q9 WITH (retention = 'forever') AS
WITH bids AS (
  SELECT a.id, a.item_name, a.description, a.initial_bid, a.reserve, a.date_time, a.expires, a.seller, a.category, a.extra,
    b.auction, b.bidder, b.price, b.date_time AS bid_date_time, b.extra AS bid_extra
  FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
)
SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
  auction, bidder, price, bid_date_time, bid_extra
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY price DESC, bid_date_time) AS place FROM bids) AS ranked
WHERE place = 1;

CREATE SINK FROM q9 WITH (kafka.topic = 'q9', kafka.from = 'owner');
