-- Who has joined and opened an auction within the same ten seconds?
CREATE SOURCE person (id BIGINT, name TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE auction (id BIGINT, seller BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q8 WITH (retention = '1h') AS
SELECT p.window_start, p.id, p.name, count(*) AS auctions
FROM TUMBLE(person, date_time, INTERVAL '10' SECOND) p
JOIN TUMBLE(auction, date_time, INTERVAL '10' SECOND) a
  ON p.id = a.seller AND p.window_start = a.window_start AND p.window_end = a.window_end
GROUP BY p.window_start, p.id, p.name;

CREATE SINK FROM q8 WITH (kafka.topic = 'q8');
