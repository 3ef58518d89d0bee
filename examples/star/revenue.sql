CREATE SOURCE orders (id BIGINT, customer BIGINT, sku TEXT, amount DECIMAL(10,2)) WITH (format = 'json');
CREATE TABLE customers (id BIGINT PRIMARY KEY, city TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE TABLE cities (name TEXT PRIMARY KEY, country TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE TABLE products (sku TEXT PRIMARY KEY, category TEXT) WITH (format = 'json', envelope = 'debezium');

CREATE MATERIALIZED VIEW revenue AS
SELECT t.country, p.category, sum(o.amount) AS total
FROM orders o
JOIN customers c ON c.id = o.customer
JOIN cities t ON t.name = c.city
LEFT JOIN products p ON p.sku = o.sku
GROUP BY t.country, p.category;
