-- The auctions with the most bids in the last ten seconds, every two seconds.
CREATE SOURCE bid (auction BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q5 WITH (retention = '1h') AS
WITH counted AS (
  SELECT window_start, window_end, auction, count(*) AS num
  FROM HOP(bid, date_time, INTERVAL '2' SECOND, INTERVAL '10' SECOND)
  GROUP BY window_start, window_end, auction
)
SELECT c.window_start, c.window_end, c.auction, c.num
FROM counted c JOIN (SELECT window_start, window_end, max(num) AS num FROM counted GROUP BY window_start, window_end) m
  ON c.window_start = m.window_start AND c.window_end = m.window_end AND c.num >= m.num;

CREATE SINK FROM q5 WITH (kafka.topic = 'q5', kafka.from = 'owner');
