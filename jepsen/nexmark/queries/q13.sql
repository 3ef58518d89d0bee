-- Every bid, with a label from a table.
CREATE SOURCE bid (auction BIGINT, bidder BIGINT, price BIGINT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time - INTERVAL '4' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE TABLE label (id BIGINT PRIMARY KEY, label TEXT, date_time TIMESTAMP,
  WATERMARK FOR date_time AS date_time) WITH (format = 'json', envelope = 'debezium', time.unit = 'ms');

CREATE MATERIALIZED VIEW q13 WITH (retention = '1h') AS
SELECT b.auction, b.bidder, b.price, b.date_time, l.label
FROM bid b JOIN label FOR SYSTEM_TIME AS OF b.date_time AS l ON mod(b.auction, 10000) = l.id;

CREATE SINK FROM q13 WITH (kafka.topic = 'q13', kafka.from = 'owner');
