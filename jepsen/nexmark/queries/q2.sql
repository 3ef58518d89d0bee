-- The bids for some auctions.
CREATE SOURCE bid (auction BIGINT, price BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE SINK q2 WITH (kafka.topic = 'q2') AS
SELECT auction, price FROM bid WHERE mod(auction, 123) = 0;
