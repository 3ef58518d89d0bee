CREATE TABLE customers (id BIGINT PRIMARY KEY, profile TEXT) WITH (format = 'json', envelope = 'upsert');
CREATE TABLE accounts (id BIGINT PRIMARY KEY, customer BIGINT, batch BIGINT) WITH (format = 'json', envelope = 'upsert');

-- The excerpt depends on both tables, so the join has to store each profile whole, and yet its rows are narrow.
CREATE MATERIALIZED VIEW excerpts WITH (parallelism = 'all') AS
SELECT a.id, a.batch, substr(c.profile, CAST(a.batch + 1 AS INT), 16) AS excerpt
FROM accounts a JOIN customers c ON c.id = a.customer;

CREATE SINK FROM excerpts WITH (kafka.topic = 'excerpts', kafka.from = 'owner');
