package sqljob

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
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

const minutes = "(SELECT payer, window_start, sum(amount) AS paid FROM TUMBLE(transfers, ts, INTERVAL '1 minute') GROUP BY payer, window_start) p"

// deployed returns the plan with which a view begins in a deployment.
func deployed(t *testing.T, text string) *plan.Plan {
	t.Helper()
	_, j := mustParse(t, "v.sql", text)
	begun, err := job.Begin("v.sql", j.File, plan.Stored{})
	if err != nil {
		t.Fatal(err)
	}
	return begun
}

func TestOnlyViewsThatCanShowUntrueRowsAreConsistentByDefault(t *testing.T) {
	const temporal = " FROM transfers t JOIN orders FOR SYSTEM_TIME AS OF t.ts o ON o.id = t.payer"
	const once = "(SELECT * FROM transfers QUALIFY row_number() OVER (PARTITION BY payee ORDER BY ts) = 1) e"
	for query, why := range map[string]string{
		ledger: "a record of transfers reaches its rows on several ways",
		"SELECT id FROM orders o WHERE NOT EXISTS (SELECT 1 FROM lines l WHERE l.order_id = o.id)":       "one transaction",
		"SELECT l.id, o.total FROM lines l JOIN orders o ON o.id = l.order_id":                           "one transaction",
		"SELECT r.payer, o.total FROM refunds r LEFT JOIN orders o ON o.id = r.payer":                    "without its partner",
		"SELECT customer, sum(total) AS total FROM orders GROUP BY customer":                             "piece by piece",
		"SELECT paid, count(*) AS payers FROM " + paid + " GROUP BY paid":                                "piece by piece",
		"SELECT * FROM (SELECT *, row_number() OVER (ORDER BY paid) AS n FROM " + paid + ") WHERE n < 3": "piece by piece",
		"SELECT sum(paid) AS paid FROM " + minutes:                                                       "piece by piece",
		"SELECT o.id, p.paid FROM " + minutes + " JOIN orders o ON o.id = p.payer JOIN lines USING (id)": "one transaction",
		"SELECT payer, count(*) AS n FROM transfers WHERE ts > now() - INTERVAL '1 hour' GROUP BY payer": "piece by piece",
		"SELECT o.customer, sum(t.amount) AS paid" + temporal + " GROUP BY o.customer":                   "piece by piece",
		"SELECT payer, sum(amount) AS paid FROM " + once + " GROUP BY payer":                             "piece by piece",

		"SELECT payer, amount FROM transfers WHERE amount > 9":                                                     "",
		"SELECT payer, sum(amount) AS paid FROM transfers GROUP BY payer":                                          "",
		"SELECT payer, sum(amount) AS paid FROM transfers GROUP BY payer HAVING sum(amount) > 9":                   "",
		"SELECT id, total FROM orders WHERE total > 9":                                                             "",
		"SELECT t.payee, r.amount FROM transfers t JOIN refunds r ON r.payer = t.payer":                            "",
		"SELECT r.payer, o.total FROM refunds r JOIN orders o ON o.id = r.payer":                                   "",
		"SELECT payer, amount FROM transfers WHERE ts > now() - INTERVAL '1 hour'":                                 "",
		"SELECT t.payer, o.total" + temporal:                                                                       "",
		"SELECT o.customer, count(*) AS n" + temporal + " GROUP BY o.customer":                                     "",
		"SELECT window_start, count(*) AS n FROM TUMBLE(transfers, ts, INTERVAL '1 minute') GROUP BY window_start": "",
	} {
		j := deployed(t, viewWithSink("", query))
		if got := j.Untrue(); j.Consistent != (why != "") || !strings.Contains(got, why) || j.Review.Warnings != nil {
			t.Errorf("%s: want %q, got %q, consistent: %t, warnings: %q", query, why, got, j.Consistent, j.Review.Warnings)
		}
	}
}

func TestOnlyWindowsThatCanBeUntrueAreConsistentByDefault(t *testing.T) {
	const (
		tumble  = " FROM TUMBLE(transfers, ts, INTERVAL '1 minute') GROUP BY window_start, window_end, "
		sums    = "(SELECT payer, window_start, window_end, sum(amount) AS paid" + tumble + "payer) p"
		firsts  = "WITH e AS (SELECT * FROM transfers QUALIFY row_number() OVER (PARTITION BY amount ORDER BY ts) = 1) "
		entries = "WITH e AS (SELECT payee AS payer, amount, ts FROM transfers UNION ALL SELECT payer, -amount, ts FROM transfers) "
		byPayer = " FROM TUMBLE(e, ts, INTERVAL '1 minute') GROUP BY window_start, window_end, payer"
	)
	for query, why := range map[string]string{
		entries + "SELECT window_start, payer, sum(amount) AS net" + byPayer:                                             "several ways",
		firsts + "SELECT window_start, payer, sum(amount) AS paid" + byPayer:                                             "piece by piece",
		"SELECT window_start, sum(paid) AS paid FROM " + sums + " GROUP BY window_start, window_end":                     "piece by piece",
		"SELECT window_start, count(*) AS n FROM " + sums + " WHERE paid < 0 GROUP BY window_start, window_end":          "piece by piece",
		"SELECT * FROM " + sums + " QUALIFY row_number() OVER (PARTITION BY window_start, window_end ORDER BY paid) < 3": "piece by piece",

		"SELECT window_start, payer, sum(amount) AS paid" + tumble + "payer HAVING sum(amount) > 9":                                           "",
		"SELECT window_end AS minute, payer, paid * 2 AS twice FROM " + sums:                                                                  "",
		firsts + "SELECT window_start, payer, count(*) AS n" + byPayer:                                                                        "",
		"SELECT a.payer, b.payee FROM transfers a JOIN transfers b ON b.payer = a.payee AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '1 minute'": "",
	} {
		j := deployed(t, viewWithSink("", query))
		if got := j.Untrue(); j.Consistent != (why != "") || !strings.Contains(got, why) {
			t.Errorf("%s: want %q, got %q, consistent: %t", query, why, got, j.Consistent)
		}
	}
}

// A join with a window's maximum stores a fraction of its rows, also with cuts. A join of keys only gains rows, and needs none.
func TestNEXMarksWindowsPayOnlyForWhatTheyNeed(t *testing.T) {
	for query, want := range map[string]bool{"q5": true, "q7": true, "q8": false, "q11": false, "q12": false} {
		text, err := os.ReadFile("../../jepsen/nexmark/queries/" + query + ".sql")
		if err != nil {
			t.Fatal(err)
		}
		j := deployed(t, string(text))
		filters := slices.ContainsFunc(j.Stages, func(s *plan.Stage) bool { return s.PeakFilterOf(0) != nil || s.PeakFilterOf(1) != nil })
		if j.Consistent != want || filters != want || (want && !j.ShowsOpenWindowsLate()) {
			t.Errorf("%s: consistent: %t (%s), filters: %t, late: %t", query, j.Consistent, j.Untrue(), filters, j.ShowsOpenWindowsLate())
		}
	}
}

func TestALookupNeedsCutsOnlyIfItsRowsAreCombinedOrLackPartners(t *testing.T) {
	const tables = `CREATE TABLE accounts (id INT PRIMARY KEY, customer INT, n INT) WITH (format = 'json', envelope = 'upsert');
CREATE TABLE customers (id INT PRIMARY KEY, town TEXT) WITH (format = 'json', envelope = 'upsert');
CREATE MATERIALIZED VIEW v `
	for view, want := range map[string]bool{
		"(PRIMARY KEY (id)) AS SELECT a.id, a.n, c.town FROM accounts a JOIN customers c ON c.id = a.customer":      false,
		"(PRIMARY KEY (id)) AS SELECT a.id, a.n, c.town FROM accounts a LEFT JOIN customers c ON c.id = a.customer": true,
		"AS SELECT c.town, sum(a.n) AS n FROM accounts a JOIN customers c ON c.id = a.customer GROUP BY c.town":     true,
	} {
		if j := deployed(t, tables+view); j.Consistent != want {
			t.Errorf("%s: %t: %s", view, j.Consistent, j.Untrue())
		}
	}
}

func TestAGenerationKeepsTheDefaultThatItBeganWith(t *testing.T) {
	file := func(options string) []byte { return deployed(t, viewWithSink(options, ledger)).File }
	pins := func(options string) []job.Pinned { return job.PinsOf(deployed(t, viewWithSink(options, ledger))) }
	for name, c := range map[string]struct {
		file               []byte
		pins               []job.Pinned
		consistent, warned bool
	}{
		"it has no option":             {file(""), pins(""), true, false},
		"it has a ttl":                 {file(", ttl = '1d'"), pins(", ttl = '1d'"), true, false},
		"it opts out":                  {file(", consistent = false"), pins(", consistent = false"), false, false},
		"a needless option is removed": {file(""), pins(", consistent = true"), true, false},
		"an earlier release began it":  {file(""), migratetest.PinsAt(format.Previous), false, true},
		"that one has opted out":       {file(", consistent = false"), migratetest.PinsAt(format.Previous), false, false},
	} {
		j, err := job.Load("v.sql", c.file, c.pins)
		if err != nil {
			t.Fatal(name, err)
		}
		if warned := strings.Contains(strings.Join(j.Review.Warnings, ""), "never true"); j.Consistent != c.consistent || warned != c.warned {
			t.Errorf("%s: consistent: %t, warnings: %q", name, j.Consistent, j.Review.Warnings)
		}
	}
}

func TestACutWaitsForTimesOnlyIfTheyAreOnOneScale(t *testing.T) {
	const refunded = "SELECT t.payer, r.amount FROM transfers t LEFT JOIN refunds r ON r.payer = t.payer"
	for _, c := range []struct {
		options, query string
		piped, atEnds  bool
	}{
		{"", ledger, false, true},
		{"", ledger, true, false},
		{", ttl = '1d'", ledger, true, true},
		{"", refunded, true, true},
		{", consistent = true", refunded, false, false},
		{"", "SELECT l.id, o.total FROM lines l JOIN orders o ON o.id = l.order_id", false, true},
		{"", "SELECT t.payer, o.total FROM transfers t LEFT JOIN orders o ON o.id = t.payer", false, true},
	} {
		if got := deployed(t, viewWithSink(c.options, c.query)).CutsAtEnds(c.piped); got != c.atEnds {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func TestAViewWhoseRowsAreFinalRejectsTheOption(t *testing.T) {
	for query, what := range map[string]string{
		"SELECT t.payer, o.total FROM transfers t JOIN orders FOR SYSTEM_TIME AS OF t.ts o ON o.id = t.payer": "wait for the watermark",
		"SELECT payer, sum(amount) OVER (PARTITION BY payer ORDER BY ts) AS paid FROM transfers":              "wait for the watermark",
		"SELECT payer FROM transfers WHERE amount > 9":                                                        "only passes events on",
	} {
		_, _, err := parse("v.sql", viewWithSink(", consistent = true", query))
		if err == nil || !strings.Contains(err.Error(), "v.sql:5:") || !strings.Contains(err.Error(), what) {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestAScriptSetsTheOption(t *testing.T) {
	_, j := mustParse(t, "x.sql", "SET 'watershed.consistent' = 'true';"+ttlTables+intoUpserts+"SELECT a.k, max(b.x) FROM a JOIN b ON a.k = b.k GROUP BY a.k")
	if !strings.Contains(string(j.File), "consistent: true") {
		t.Errorf("%s", j.File)
	}
}

func TestALongIdleTimeoutHoldsNoCutThatNobodyAskedFor(t *testing.T) {
	text := strings.Replace(viewWithSink("", ledger), "format = 'json'", "format = 'json', idle_after = '1h'", 1)
	if idle := deployed(t, text).Sources()[0].IdleAfter; idle != 1000 {
		t.Errorf("a quiet partition holds a cut for %d ms", idle)
	}
}
