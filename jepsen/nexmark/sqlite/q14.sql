SELECT auction, bidder, price * 908 / 1000.0 AS price,
  CASE WHEN date_time / 3600000 % 24 BETWEEN 8 AND 18 THEN 'dayTime'
    WHEN date_time / 3600000 % 24 <= 6 OR date_time / 3600000 % 24 >= 20 THEN 'nightTime' ELSE 'otherTime' END AS bid_time_type,
  date_time, extra, length(extra) - length(replace(extra, 'c', '')) AS c_counts
FROM bid
WHERE price * 908 / 1000.0 > 1000000 AND price * 908 / 1000.0 < 50000000;
