SELECT auction, bidder, price, date_time, extra,
  date(date_time / 1000, 'unixepoch') AS dt, strftime('%H:%M', date_time / 1000, 'unixepoch') AS hm
FROM bid;
