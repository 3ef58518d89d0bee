-- The number of bids of each bidder in every ten seconds, by the time at which Kafka got them.
CREATE SOURCE bid (bidder BIGINT) WITH (format = 'json');

CREATE MATERIALIZED VIEW q12 WITH (retention = '1h') AS
SELECT window_start, bidder, count(*) AS bid_count
FROM TUMBLE(bid, "$timestamp", INTERVAL '10' SECOND)
GROUP BY window_start, bidder;

CREATE SINK FROM q12 WITH (kafka.topic = 'q12', kafka.from = 'owner');
