-- The auctions with the most bids in the last ten seconds, every two seconds.
CREATE SOURCE bid (auction BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q5 WITH (retention = '1h') AS
SELECT window_start, window_end, auction, num
FROM (
  SELECT window_start, window_end, auction, num,
    RANK() OVER (PARTITION BY window_start, window_end ORDER BY num DESC) AS place
  FROM (
    SELECT window_start, window_end, auction, count(*) AS num
    FROM HOP(bid, date_time, INTERVAL '2' SECOND, INTERVAL '10' SECOND)
    GROUP BY window_start, window_end, auction
  ) AS counted
) AS ranked
WHERE place = 1;

CREATE SINK FROM q5 WITH (kafka.topic = 'q5');
