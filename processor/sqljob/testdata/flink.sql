CREATE TABLE orders (id BIGINT, shopId STRING, n INT, ts TIMESTAMP(3), tags ARRAY<STRING>, buyer ROW<Name STRING, age INT>, seen AS PROCTIME(),
  WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE shops (shopId STRING, town STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (shopId) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'shops', 'key.format' = 'json', 'value.format' = 'json');
