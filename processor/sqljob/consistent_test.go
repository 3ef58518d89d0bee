package sqljob

import (
	"strings"
	"testing"
)

const shopInputs = `CREATE SOURCE transfers (payer INT, payee INT, amount BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE SOURCE refunds (payer INT, amount BIGINT) WITH (format = 'json');
CREATE TABLE orders (id INT PRIMARY KEY, customer INT, total BIGINT) WITH (format = 'json', envelope = 'debezium');
CREATE TABLE lines (id INT PRIMARY KEY, order_id INT) WITH (format = 'json', envelope = 'debezium');
`

// viewWithSink returns a file whose query begins in line 6.
func viewWithSink(options, query string) string {
	if !strings.Contains(options, "ttl") {
		options += ", retention = 'forever'"
	}
	return shopInputs + "CREATE MATERIALIZED VIEW v WITH (" + options[2:] + ") AS\n" + query + ";\nCREATE SINK FROM v WITH (kafka.topic = 'out');"
}

const (
	ledger = "SELECT who, sum(delta) AS balance FROM (SELECT payee AS who, amount AS delta FROM transfers UNION ALL SELECT payer, -amount FROM transfers) m GROUP BY who"
	paid   = "(SELECT payer, sum(amount) AS paid FROM transfers GROUP BY payer) p"
)

func TestOnlyViewsThatCanShowUntrueRowsAreWarnedOf(t *testing.T) {
	for query, why := range map[string]string{
		ledger: "a record of transfers reaches them on several ways",
		"SELECT id FROM orders o WHERE NOT EXISTS (SELECT 1 FROM lines l WHERE l.order_id = o.id)":       "one transaction",
		"SELECT l.id, o.total FROM lines l JOIN orders o ON o.id = l.order_id":                           "one transaction",
		"SELECT r.payer, o.total FROM refunds r LEFT JOIN orders o ON o.id = r.payer":                    "without its partner",
		"SELECT customer, sum(total) AS total FROM orders GROUP BY customer":                             "piece by piece",
		"SELECT paid, count(*) AS payers FROM " + paid + " GROUP BY paid":                                "piece by piece",
		"SELECT * FROM (SELECT *, row_number() OVER (ORDER BY paid) AS n FROM " + paid + ") WHERE n < 3": "piece by piece",

		"SELECT payer, amount FROM transfers WHERE amount > 9":                                                     "",
		"SELECT payer, sum(amount) AS paid FROM transfers GROUP BY payer":                                          "",
		"SELECT payer, sum(amount) AS paid FROM transfers GROUP BY payer HAVING sum(amount) > 9":                   "",
		"SELECT id, total FROM orders WHERE total > 9":                                                             "",
		"SELECT t.payee, r.amount FROM transfers t JOIN refunds r ON r.payer = t.payer":                            "",
		"SELECT window_start, count(*) AS n FROM TUMBLE(transfers, ts, INTERVAL '1 minute') GROUP BY window_start": "",
	} {
		_, j := mustParse(t, "v.sql", viewWithSink("", query))
		got := strings.Join(j.Review.Consistency, "\n")
		if (got == "") != (why == "") || !strings.Contains(got, why) || (why != "" && !strings.Contains(got, "consistent = true")) {
			t.Errorf("%s: want %q, got %q", query, why, got)
		}
	}
}

func TestAViewThatHasDecidedOrHasNoSinkIsNotWarnedOf(t *testing.T) {
	for _, text := range []string{
		viewWithSink(", consistent = true", ledger),
		viewWithSink(", consistent = false", ledger),
		shopInputs + "CREATE MATERIALIZED VIEW v AS " + ledger,
	} {
		if _, j := mustParse(t, "v.sql", text); j.Review.Consistency != nil {
			t.Errorf("%s: %q", text, j.Review.Consistency)
		}
	}
	_, j := mustParse(t, "v.sql", viewWithSink(", ttl = '1d'", ledger))
	if got := strings.Join(j.Review.Consistency, ""); !strings.Contains(got, "Only a job without a ttl") {
		t.Errorf("with a ttl: %q", got)
	}
}

func TestWhatAConsistentViewCannotHaveIsRejectedAtItsLine(t *testing.T) {
	for _, c := range []struct{ options, query, line, what string }{
		{", ttl = '1d'", ledger, "5", "a ttl"},
		{"", "SELECT window_start, count(*) AS n FROM TUMBLE(transfers, ts, INTERVAL '1 minute') GROUP BY window_start", "6", "time windows"},
		{"", "SELECT payer, count(*) AS n FROM transfers WHERE ts > now() - INTERVAL '1 hour' GROUP BY payer", "6", "now()"},
		{"", "SELECT t.payer, o.total FROM transfers t JOIN orders FOR SYSTEM_TIME AS OF t.ts o ON o.id = t.payer", "6", "a temporal join"},
		{"", "SELECT payer, sum(amount) OVER (PARTITION BY payer ORDER BY ts) AS paid FROM transfers", "6", "OVER by event time"},
		{"", "SELECT payer FROM transfers WHERE amount > 9", "5", "only passes events on"},
	} {
		_, _, err := parse("v.sql", viewWithSink(", consistent = true"+c.options, c.query))
		if err == nil || !strings.Contains(err.Error(), "v.sql:"+c.line+":") || !strings.Contains(err.Error(), c.what) {
			t.Errorf("%s: %v", c.query, err)
		}
	}
}

func TestAScriptSetsTheOption(t *testing.T) {
	_, j := mustParse(t, "x.sql", "SET 'watershed.consistent' = 'true';"+ttlTables+intoUpserts+"SELECT a.k, max(b.x) FROM a JOIN b ON a.k = b.k GROUP BY a.k")
	if !strings.Contains(string(j.File), "consistent: true") {
		t.Errorf("%s", j.File)
	}
}
