SELECT auction, price, bidder, date_time, extra
FROM bid WHERE (date_time / 10000, price) IN (SELECT date_time / 10000, max(price) FROM bid GROUP BY 1);
