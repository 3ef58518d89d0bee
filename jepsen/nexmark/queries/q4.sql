-- The average winning price in each category.
CREATE SOURCE auction (id BIGINT, category BIGINT, expires TIMESTAMP, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE bid (auction BIGINT, price BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q4 WITH (retention = 'forever') AS
SELECT category, avg(final) AS price
FROM (
  SELECT a.id, a.category, max(b.price) AS final
  FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
  GROUP BY a.id, a.category
) AS won
GROUP BY category;

CREATE SINK FROM q4 WITH (kafka.topic = 'q4', kafka.from = 'owner');
