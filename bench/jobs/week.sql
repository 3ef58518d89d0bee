CREATE SOURCE views (id BIGINT, page TEXT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE clicks (id BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW viewed WITH (retention = '7d', parallelism = 'all') AS
SELECT window_start, page, count(*) AS n
FROM TUMBLE(views, ts, INTERVAL '10' SECOND)
GROUP BY window_start, page;

CREATE VIEW pairs AS
SELECT v.page, v.ts
FROM views v JOIN clicks c ON c.id = v.id AND c.ts BETWEEN v.ts AND v.ts + INTERVAL '1' MINUTE;

CREATE MATERIALIZED VIEW clicked WITH (retention = '7d', parallelism = 'all') AS
SELECT window_start, page, count(*) AS n
FROM TUMBLE(pairs, ts, INTERVAL '1' MINUTE)
GROUP BY window_start, page;
