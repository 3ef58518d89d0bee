SELECT b.auction, b.price, b.bidder, b.date_time, b.extra
FROM bid b JOIN (
  SELECT CAST(window_end AS TIMESTAMP_LTZ(3)) AS closes, max(price) AS price
  FROM TABLE(TUMBLE(TABLE bid, DESCRIPTOR(date_time), INTERVAL '10' SECOND))
  GROUP BY window_start, window_end
) AS highest ON b.price = highest.price
WHERE b.date_time BETWEEN highest.closes - INTERVAL '10' SECOND AND highest.closes
