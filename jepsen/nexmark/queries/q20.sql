-- The bids in category 10, each with its auction.
CREATE SOURCE auction (id BIGINT, item_name TEXT, description TEXT, initial_bid BIGINT, reserve BIGINT, seller BIGINT,
  category BIGINT, extra TEXT, expires TIMESTAMP, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, channel TEXT, url TEXT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q20 WITH (retention = 'forever') AS
SELECT b.auction, b.bidder, b.price, b.channel, b.url, b.date_time, b.extra,
  a.item_name, a.description, a.initial_bid, a.reserve, a.date_time AS auction_date_time, a.expires, a.seller, a.category,
  a.extra AS auction_extra
FROM bid b JOIN auction a ON b.auction = a.id
WHERE a.category = 10;

CREATE SINK FROM q20 WITH (kafka.topic = 'q20', kafka.from = 'owner');
