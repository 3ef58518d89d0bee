-- Every bid, with its price in euros.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE SINK q1 WITH (kafka.topic = 'q1') AS
SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bid;
