-- The ten highest bids of each auction.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT NOT NULL, channel TEXT, url TEXT, extra TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW q19 WITH (retention = 'forever') AS
SELECT auction, bidder, price, channel, url, date_time, extra, place
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC) AS place FROM bid) AS ranked
WHERE place <= 10;

CREATE SINK FROM q19 WITH (kafka.topic = 'q19', kafka.from = 'owner');
