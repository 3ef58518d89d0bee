WITH hop(n) AS (VALUES (1), (2), (3), (4), (5)),
counted AS (SELECT (date_time / 2000 + n) * 2000 AS window_end, auction, count(*) AS num FROM bid, hop GROUP BY 1, 2)
SELECT window_end, auction, num
FROM counted JOIN (SELECT window_end, max(num) AS num FROM counted GROUP BY 1) USING (window_end, num);
