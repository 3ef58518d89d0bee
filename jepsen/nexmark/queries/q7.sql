-- The highest bids of every ten seconds.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT NOT NULL, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q7 WITH (retention = '1h') AS
SELECT window_start, window_end, auction, price, bidder, date_time, extra
FROM (
  SELECT *, RANK() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS place
  FROM TUMBLE(bid, date_time, INTERVAL '10' SECOND)
) AS ranked
WHERE place = 1;

CREATE SINK FROM q7 WITH (kafka.topic = 'q7');
