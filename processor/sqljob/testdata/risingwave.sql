CREATE SOURCE orders (id BIGINT, shopId VARCHAR, n INT, ts TIMESTAMP, tags VARCHAR[], buyer STRUCT<Name VARCHAR, age INT>)
  WITH (connector = 'kafka', topic = 'orders') FORMAT PLAIN ENCODE JSON;
CREATE TABLE shops (shopId VARCHAR PRIMARY KEY, town VARCHAR) WITH (connector = 'kafka', topic = 'shops') FORMAT UPSERT ENCODE JSON;
