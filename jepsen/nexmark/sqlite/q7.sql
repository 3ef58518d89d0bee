SELECT b.auction, b.price, b.bidder, b.date_time, b.extra
FROM bid b JOIN (SELECT (date_time / 10000 + 1) * 10000 AS window_end, max(price) AS price FROM bid GROUP BY 1) AS highest ON b.price = highest.price
WHERE b.date_time BETWEEN highest.window_end - 10000 AND highest.window_end;
