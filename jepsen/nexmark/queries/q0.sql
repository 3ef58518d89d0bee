-- Every bid, as it is.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE SINK q0 WITH (kafka.topic = 'q0') AS
SELECT auction, bidder, price, date_time, extra FROM bid;
