SELECT b.auction, b.bidder, b.price, b.date_time, l.label
FROM bid b JOIN label l ON l.rowid = (
  SELECT rowid FROM label WHERE id = b.auction % 10000 AND arrival <= b.date_time ORDER BY arrival DESC, rowid DESC LIMIT 1
);
