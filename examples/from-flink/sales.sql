SET 'parallelism.default' = '4';

CREATE TABLE orders (shopId STRING, pieces INT, price DECIMAL(8, 2)) WITH (
  'connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset',
  'properties.bootstrap.servers' = 'kafka:9092'
);

CREATE TABLE sales (shop STRING, revenue DECIMAL(18, 2), basket INT, PRIMARY KEY (shop) NOT ENFORCED) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'sales', 'key.format' = 'json', 'value.format' = 'json',
  'properties.bootstrap.servers' = 'kafka:9092'
);

INSERT INTO sales SELECT shopId, SUM(price), AVG(pieces) FROM orders GROUP BY shopId;
