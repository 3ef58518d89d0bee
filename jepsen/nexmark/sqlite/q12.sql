SELECT arrival / 10000 * 10000 AS window_start, bidder, count(*) AS bid_count FROM bid GROUP BY 1, 2;
