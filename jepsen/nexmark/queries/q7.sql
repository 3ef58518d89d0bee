-- The highest bids of every ten seconds.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q7 WITH (retention = '1h') AS
SELECT b.auction, b.price, b.bidder, b.date_time, b.extra
FROM bid b JOIN (
  SELECT window_end, max(price) AS price
  FROM TUMBLE(bid, date_time, INTERVAL '10' SECOND)
  GROUP BY window_start, window_end
) AS highest ON b.price = highest.price
WHERE b.date_time BETWEEN highest.window_end - INTERVAL '10' SECOND AND highest.window_end;

CREATE SINK FROM q7 WITH (kafka.topic = 'q7', kafka.from = 'owner');
