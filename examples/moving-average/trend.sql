CREATE SOURCE levels (river TEXT, cm INT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH (format = 'json');

CREATE MATERIALIZED VIEW trend AS
SELECT river, ts, cm,
  cm - LAG(cm) OVER w AS rise,
  avg(cm) OVER (w ROWS 2 PRECEDING) AS smooth,
  max(cm) OVER w AS highest
FROM levels
WINDOW w AS (PARTITION BY river ORDER BY ts);
