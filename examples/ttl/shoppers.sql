CREATE SOURCE views (shopper TEXT, item TEXT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH (format = 'json');

CREATE MATERIALIZED VIEW shoppers WITH (ttl = '1d') AS
SELECT shopper, count(*) AS views FROM views GROUP BY shopper;

CREATE SINK FROM shoppers WITH (kafka.topic = 'shoppers');
