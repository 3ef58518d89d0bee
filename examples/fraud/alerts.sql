-- Each payment once, with its card as it was at that time.
CREATE VIEW payments AS
SELECT a.id, a.card, c.customer, c.blocked, a.cents, a.approved, a.ts
FROM (SELECT * FROM authorizations QUALIFY row_number() OVER (PARTITION BY id ORDER BY ts) = 1) AS a
JOIN cards FOR SYSTEM_TIME AS OF a.ts AS c ON c.id = a.card;

-- Too many payments with one card in ten minutes.
CREATE VIEW velocity AS
SELECT id, card, customer, ts
FROM payments
QUALIFY count(*) OVER (PARTITION BY card ORDER BY ts RANGE INTERVAL '10' MINUTE PRECEDING) > 6;

CREATE MATERIALIZED VIEW alerts AS
SELECT 'velocity' AS rule, id, card, customer, ts FROM velocity
UNION ALL
SELECT 'blocked card', id, card, customer, ts FROM payments WHERE blocked;

CREATE SINK FROM alerts WITH (kafka.topic = 'alerts', kafka.form = 'append', kafka.key = 'card');

-- A thief tries a card with small amounts, and then spends.
CREATE MATERIALIZED VIEW card_testing AS
SELECT 'card testing' AS rule, id, card, customer, ts
FROM payments MATCH_RECOGNIZE (
  PARTITION BY card ORDER BY ts
  MEASURES spend.id AS id, spend.customer AS customer, spend.ts AS ts
  AFTER MATCH SKIP PAST LAST ROW
  PATTERN (probe{3,} spend) WITHIN INTERVAL '30' MINUTE
  DEFINE probe AS NOT probe.approved AND probe.cents < 500,
         spend AS spend.approved AND spend.cents >= 20000
);

CREATE SINK FROM card_testing WITH (kafka.topic = 'alerts', kafka.form = 'append', kafka.key = 'card');
