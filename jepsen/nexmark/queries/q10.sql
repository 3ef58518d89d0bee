-- Every bid, with the day and the minute by which a lake would file it.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE SINK q10 WITH (kafka.topic = 'q10') AS
SELECT auction, bidder, price, date_time, extra,
  to_char(date_time, 'YYYY-MM-DD') AS dt, to_char(date_time, 'HH24:MI') AS hm
FROM bid;
