CREATE SOURCE rides (ts TIMESTAMP, cell TEXT, fare DOUBLE,
  WATERMARK FOR ts AS ts - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW fares AS
SELECT window_end, cell, count(*) AS rides, CAST(sum(fare) * 100 AS BIGINT) AS cents
FROM TUMBLE(rides, ts, INTERVAL '30' SECOND)
GROUP BY window_end, cell;

CREATE SINK FROM fares WITH (kafka.topic = 'rides', kafka.from = 'owner');
