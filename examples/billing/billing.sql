CREATE SOURCE usage (id TEXT, customer BIGINT, units BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' MINUTE)
  WITH (format = 'json', unique = 'id');
CREATE TABLE customers (id BIGINT PRIMARY KEY, name TEXT, plan TEXT)
  WITH (topic = 'shop.public.customers', format = 'json', envelope = 'debezium');
CREATE TABLE plans (name TEXT PRIMARY KEY, fee DECIMAL(8,2), quota BIGINT, price DECIMAL(8,2))
  WITH (topic = 'shop.public.plans', format = 'json', envelope = 'debezium');

CREATE VIEW monthly AS
SELECT window_start, customer, sum(units) AS units
FROM TUMBLE(usage, ts, INTERVAL '1' MONTH) GROUP BY window_start, customer;

CREATE MATERIALIZED VIEW invoices (PRIMARY KEY (month, customer)) AS
SELECT m.window_start AS month, m.customer, c.name, m.units, p.quota,
       round(p.fee + p.price * greatest(m.units - p.quota, 0), 2) AS amount
FROM monthly m JOIN customers c ON c.id = m.customer JOIN plans p ON p.name = c.plan;

CREATE MATERIALIZED VIEW overages (PRIMARY KEY (month, customer)) AS
SELECT month, customer, quota FROM invoices WHERE units > quota;

CREATE SINK FROM invoices WITH (postgres.target = 'ledger', postgres.table = 'invoices', postgres.form = 'upsert', postgres.early = true);
CREATE SINK FROM overages WITH (kafka.topic = 'overages', kafka.early = true);
