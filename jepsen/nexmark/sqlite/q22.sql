SELECT auction, bidder, price, channel,
  parts ->> 3 AS dir1, parts ->> 4 AS dir2, parts ->> 5 AS dir3
FROM (SELECT *, '["' || replace(url, '/', '","') || '"]' AS parts FROM bid);
