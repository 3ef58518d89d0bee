WITH gaps AS (
  SELECT bidder, date_time, coalesce(date_time - lag(date_time) OVER (PARTITION BY bidder ORDER BY date_time) >= 10000, 1) AS begins FROM bid
), numbered AS (SELECT *, sum(begins) OVER (PARTITION BY bidder ORDER BY date_time) AS session FROM gaps)
SELECT min(date_time) AS window_start, max(date_time) + 10000 AS window_end, bidder, count(*) AS bid_count
FROM numbered GROUP BY bidder, session;
