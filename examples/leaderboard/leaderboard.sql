CREATE SOURCE scores (player BIGINT, points BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH (format = 'json');

CREATE VIEW totals AS
SELECT window_start, player, sum(points) AS points
FROM TUMBLE(scores, ts, INTERVAL '1' HOUR)
GROUP BY window_start, player;

CREATE VIEW ranked AS
SELECT *, RANK() OVER (PARTITION BY window_start ORDER BY points DESC) AS place FROM totals;

CREATE MATERIALIZED VIEW leaderboard
WITH (allowed_lateness = '1h', emit.unreachable.partial = '400ms') AS
SELECT window_start, place, player, points FROM ranked WHERE place <= 3;

CREATE SINK FROM leaderboard WITH (kafka.topic = 'leaderboard');
