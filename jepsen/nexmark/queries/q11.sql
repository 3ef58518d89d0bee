-- The number of bids in each session of a bidder.
CREATE SOURCE bid (bidder BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q11 WITH (retention = '1h') AS
SELECT window_start, window_end, bidder, count(*) AS bid_count
FROM SESSION(bid, date_time, INTERVAL '10' SECOND)
GROUP BY window_start, window_end, bidder;

CREATE SINK FROM q11 WITH (kafka.topic = 'q11', kafka.from = 'owner');
