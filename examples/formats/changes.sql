-- The balance of each branch, from the changes that Debezium reads from a table of accounts.
CREATE TABLE accounts (id BIGINT PRIMARY KEY, branch TEXT, balance BIGINT)
  WITH (topic = 'bank.public.accounts', format = 'json', envelope = 'debezium');

CREATE MATERIALIZED VIEW balances AS
SELECT branch, count(*) AS accounts, sum(balance) AS total FROM accounts GROUP BY branch;
