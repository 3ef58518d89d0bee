package dialect_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

const (
	intoUpserts = `CREATE TABLE o (w TIMESTAMP(3) PRIMARY KEY NOT ENFORCED, n BIGINT)
		WITH ('connector' = 'upsert-kafka', 'topic' = 'o', 'key.format' = 'json', 'value.format' = 'json'); INSERT INTO o `

	payments = `CREATE SOURCE payments (id INT, till INT, amount INT, paid TIMESTAMP, WATERMARK FOR paid AS paid - INTERVAL '10' SECOND)
		WITH (connector = 'kafka', topic = 'payments') FORMAT PLAIN ENCODE JSON;
		CREATE TABLE tills (id INT PRIMARY KEY, town VARCHAR) WITH (connector = 'kafka', topic = 'tills') FORMAT PLAIN ENCODE JSON;
		CREATE MATERIALIZED VIEW v AS `
	sums     = `SELECT window_start, sum(amount) AS total FROM TUMBLE(payments, paid, INTERVAL '1' MINUTE) GROUP BY window_start`
	onClose  = ` EMIT ON WINDOW CLOSE`
	toPlain  = `; CREATE SINK a FROM v WITH (connector = 'kafka', topic = 'a') FORMAT PLAIN ENCODE JSON`
	toForced = toPlain + ` (force_append_only = 'true')`
	toUpsert = `; CREATE SINK u FROM v WITH (connector = 'kafka', topic = 'u', primary_key = 'window_start') FORMAT UPSERT ENCODE JSON`
)

// firstBy returns a subquery of the first order of each shop.
func firstBy(order string) string {
	return "(SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY shopId ORDER BY " + order + ") AS p FROM orders) WHERE p = 1)"
}

// countsOf returns a statement that makes a view of some rows, and a query that counts those by the minute.
func countsOf(rows string) (view, query string) {
	return "CREATE VIEW r AS SELECT * FROM " + rows + ";",
		"SELECT window_start, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE r, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end"
}

// deliveryOf describes what the Kafka sinks of a job get.
func deliveryOf(p *plan.Plan) string {
	last, d := p.Last(), p.DeliveryOf("kafka")
	var words []string
	for _, w := range []struct {
		holds bool
		word  string
	}{
		{last.Updating, "updating"}, {last.WaitsForWindow, "window"}, {last.WaitsForRowTime && d.ByRow && !p.ByArrival(), "watermark"},
		{d.Once, "once"}, {d.Early, "early"}, {last.Updating && d.Every == 0, "each change"}, {p.TTL > 0, fmt.Sprint("ttl ", p.TTL)},
	} {
		if w.holds {
			words = append(words, w.word)
		}
	}
	return strings.Join(words, ", ")
}

func TestSinksGetRowsWhenTheirEngineSendsThem(t *testing.T) {
	flink := preludes["flink"]
	counted := func(rows, into string) string {
		view, query := countsOf(rows)
		return flink + view + into + query
	}
	intoPairs := strings.Replace(intoTopic, "n BIGINT", "w TIMESTAMP(3), n BIGINT", 1)
	const (
		totals  = "(SELECT ts, shopId, SUM(n) OVER (PARTITION BY shopId ORDER BY ts) AS total FROM orders)"
		minutes = "SELECT TUMBLE_START(ts, INTERVAL '1' MINUTE), COUNT(*) FROM orders GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)"
		lead    = "SELECT amount, lead(amount) OVER (PARTITION BY till ORDER BY paid) AS later FROM payments"
		native  = `CREATE SOURCE s (k INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
			CREATE VIEW r AS SELECT k, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts) AS p FROM s) WHERE p = 1;
			CREATE MATERIALIZED VIEW v AS SELECT window_start, count(*) AS n FROM TUMBLE(r, ts, INTERVAL '1' MINUTE) GROUP BY window_start`
		nativeSink = "; CREATE SINK FROM v WITH (kafka.topic = 'v', kafka.form = "
	)
	for _, c := range []struct{ text, want string }{
		{flink + intoTopic + allOrders, "once"},
		{flink + intoTopic + byMinute, "window, once"},
		{flink + intoTopic + "SELECT total FROM " + totals, "watermark, once"},
		{flink + intoTopic + "SELECT id FROM " + firstBy("ts"), "watermark, once"},
		{flink + intoTopic + "SELECT id FROM " + firstBy("seen"), "once"},
		{flink + intoTopic + "SELECT DISTINCT id FROM orders", "once"},
		{flink + intoTopic + "SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) AS p FROM " +
			"(SELECT id, ts FROM orders UNION ALL SELECT id, ts FROM orders)) WHERE p = 1", "watermark, once"},
		{flink + setTTL + intoTopic + firstOrders, "once, ttl 129600000"},
		{flink + setTTL + intoTopic + "SELECT a.id FROM orders a JOIN orders b ON a.n = b.n", "once"},
		{flink + "SET 'watershed.emit.from' = 'owner';" + intoTopic + byMinute, "window"},
		{counted(firstBy("ts"), intoPairs), "window, once"},
		{counted(firstBy("seen"), intoPairs), "window, once"},
		{counted(firstBy("seen"), intoUpserts), "window"},
		{counted(totals, intoUpserts), "window"},
		{flink + intoUpserts + minutes, "window"},
		{flink + setEarly + intoUpserts + minutes, "window, early"},
		{strings.TrimSuffix(counted("orders", intoUpserts), ", window_end"), "window, early"},
		{flink + intoUpserts + "SELECT ts, COUNT(*) FROM orders GROUP BY ts", "updating, each change"},

		{payments + sums + toUpsert, "window, early"},
		{payments + sums + onClose + toUpsert, "window"},
		{payments + sums + toForced, "window, early"},
		{payments + sums + onClose + toForced, "window, once"},
		{payments + sums + toUpsert + toPlain, "window, once"},
		{payments + lead + onClose + toPlain, "watermark, once"},
		{payments + "SELECT id FROM payments" + toForced, "once"},
		{payments + "SELECT id FROM TUMBLE(payments, paid, INTERVAL '1' MINUTE)" + toForced, "once"},
		{payments + "SELECT town FROM payments JOIN tills FOR SYSTEM_TIME AS OF PROCTIME() ON till = tills.id" + toForced, "once"},
		{payments + "SELECT till, count(*) AS n FROM payments GROUP BY till" + toForced, "updating, each change"},

		{native + nativeSink + "'upsert')", "updating, each change"},
		{native + nativeSink + "'upsert', kafka.early = true)", "window, early"},
		{native + nativeSink + "'append', kafka.corrections = 'reject')", "window, once"},
		{native + onClose + nativeSink + "'append')", "window, once"},
		{native + "; CREATE SINK FROM v WITH (kafka.topic = 'v', kafka.form = 'rows')", "window"}, // with bounds as columns this sink is refused
	} {
		files, jobs, err := open(c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		checkTwins(t, c.text, files)
		if got := deliveryOf(jobs[0]); got != c.want {
			t.Errorf("%s\nhas the delivery %q, want %q", files[0].Translation(), got, c.want)
		}
	}
}

func TestNoTopicOfAppendsGetsProvisionalRows(t *testing.T) {
	const byTown = `WITH placed AS (SELECT paid, town, amount FROM payments JOIN tills FOR SYSTEM_TIME AS OF PROCTIME() ON till = tills.id)
		SELECT town, sum(amount) AS total, window_start FROM TUMBLE(placed, paid, INTERVAL '1' MINUTE) GROUP BY town, window_start`
	const keyedLead = `SELECT id AS window_start, lead(amount) OVER (PARTITION BY till ORDER BY paid) AS later FROM payments`
	flink := preludes["flink"]
	for text, want := range map[string]string{
		flink + intoTopic + "SELECT COUNT(*) FROM orders":                                            "<nil>", // updating rows: it gets each version
		flink + intoTopic + "SELECT id FROM " + firstBy("ts DESC"):                                   "<nil>",
		flink + "SET 'execution.runtime-mode' = 'batch';" + intoTopic + "SELECT MAX(id) FROM orders": "<nil>",
		"CREATE SOURCE s (k INT) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS SELECT count(*) AS n FROM s;" +
			"CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'append', kafka.corrections = 'reject')": "these rows change",
		payments + byTown + toPlain:               "has no event time",
		payments + byTown + onClose + toPlain:     "has no event time",
		payments + keyedLead + onClose + toUpsert: "EMIT ON WINDOW CLOSE",
	} {
		if _, _, err := open(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error is %v, want %q", text, err, want)
		}
	}
}

func TestEventTimeSurvivesDeduplicationAndOver(t *testing.T) {
	const totals = "(SELECT id, shopId, ts, SUM(n) OVER (PARTITION BY shopId ORDER BY ts) AS total FROM orders)"
	counted := func(rows string) string {
		view, query := countsOf(rows)
		return view + query
	}
	for query, want := range map[string]string{
		counted(firstBy("ts")):               "(window_start=10:00:00Z n=1) (window_start=10:01:00Z n=1)",
		counted(firstBy("seen")):             "(window_start=10:00:00Z n=1) (window_start=10:01:00Z n=1)",
		counted(totals + " WHERE total > 4"): "(window_start=10:00:00Z n=2) (window_start=10:02:00Z n=1)",
		counted("(SELECT ts FROM " + firstBy("ts") + " UNION ALL SELECT ts FROM orders)"):                                                                                          "(window_start=10:00:00Z n=4) (window_start=10:01:00Z n=2) (window_start=10:02:00Z n=1)",
		"SELECT a.id, b.id AS other FROM " + firstBy("ts") + " a JOIN orders b ON a.shopId = b.shopId AND b.ts BETWEEN a.ts + INTERVAL '1' SECOND AND a.ts + INTERVAL '30' SECOND": "(id=1 other=4)",
		"SELECT o.id, total, town FROM " + totals + " o JOIN shops FOR SYSTEM_TIME AS OF o.ts AS s ON o.shopId = s.shopId":                                                         "(id=1 total=1 town=Bern) (id=2 total=7 town=Chur) (id=4 total=5 town=Bern)",
		"SELECT id, COUNT(*) OVER (ORDER BY ts RANGE INTERVAL '1' MINUTE PRECEDING) AS c FROM " + firstBy("seen"):                                                                  "(id=1 c=1) (id=3 c=2)",
		"SELECT id, LAG(id) OVER (ORDER BY ts) AS prior FROM " + firstBy("ts"):                                                                                                     "(id=1 prior=null) (id=3 prior=1)",
	} {
		text := preludes["flink"] + query
		files, jobs, err := open(text)
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}
		checkTwins(t, text, files)
		got := strings.Join(rowsOf(t, "testdata", files[0], jobs[0]), " ")
		if last := jobs[0].Last(); got != want || last.Updating || !last.HasEventTime {
			t.Errorf("%s\ngives %s, want %s; its properties are %+v", files[0].Translation(), got, want, last.Properties)
		}
	}
}

// The rate of 09:00:20 is written last, and that of 09:00:42 is null.
var exchange = map[string]string{
	"rates": `{"$timestamp":"2026-03-01T10:00:00Z","currency":"CHF","rate":1,"ts":"2026-03-01 09:00:00"}
{"$timestamp":"2026-03-01T11:00:00Z","currency":"CHF","rate":4,"ts":"2026-03-01 09:00:40"}
{"$timestamp":"2026-03-01T11:10:00Z","currency":"CHF","ts":"2026-03-01 09:00:42"}
{"$timestamp":"2026-03-01T11:20:00Z","currency":"CHF","rate":2,"ts":"2026-03-01 09:00:20"}
`,
	"sales": `{"$timestamp":"2026-03-01T10:30:00Z","id":1,"currency":"CHF","ts":"2026-03-01 09:00:10"}
{"$timestamp":"2026-03-01T11:05:00Z","id":2,"currency":"CHF","ts":"2026-03-01 09:00:30"}
{"$timestamp":"2026-03-01T11:30:00Z","id":3,"currency":"CHF","ts":"2026-03-01 09:00:50"}
{"$timestamp":"2026-03-01T11:40:00Z","id":4,"currency":"JPY","ts":"2026-03-01 09:00:55"}
`,
}

func TestALookupReadsVersionedViewsAndPlainTables(t *testing.T) {
	dir := t.TempDir()
	for topic, records := range exchange {
		if err := os.WriteFile(filepath.Join(dir, topic+".jsonl"), []byte(records), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const (
		times = `ts TIMESTAMP(3), seen AS PROCTIME(), WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = `
		flink = `CREATE TABLE sales (id INT, currency STRING, ` + times + `'sales');
			CREATE TABLE rates (currency STRING PRIMARY KEY NOT ENFORCED, rate INT, ` + times + `'rates', 'properties.group.id' = 'g');`
		risingWave = `CREATE SOURCE sales (id INT, currency VARCHAR) WITH (connector = 'kafka', topic = 'sales') FORMAT PLAIN ENCODE JSON;
			CREATE TABLE rates (currency VARCHAR PRIMARY KEY, rate INT) WITH (connector = 'kafka', topic = 'rates') FORMAT PLAIN ENCODE JSON;`
		byArrival = "(id=1 rate=1) (id=2 rate=4) (id=3 rate=2) (id=4 rate=null)"
	)
	view := func(order, before, after string) string {
		return flink + `CREATE VIEW v AS SELECT currency, rate, ts FROM
			(SELECT *, ROW_NUMBER() OVER (PARTITION BY currency ORDER BY ` + order + `) AS p FROM rates ` + before + `) WHERE p = 1 ` + after + `;`
	}
	lookUp := func(table, at string) string {
		return `SELECT id, r.rate FROM sales s LEFT JOIN ` + table + ` FOR SYSTEM_TIME AS OF ` + at + ` AS r ON s.currency = r.currency`
	}
	byTime := lookUp("v", "s.ts")
	for _, c := range []struct{ text, want string }{
		{view("ts DESC", "", "") + byTime, "(id=1 rate=1) (id=2 rate=2) (id=3 rate=null) (id=4 rate=null)"},
		{view("ts DESC", "WHERE rate > 0", "") + byTime, "(id=1 rate=1) (id=2 rate=2) (id=3 rate=4) (id=4 rate=null)"},
		{view("ts DESC", "WHERE rate <> 2", "") + byTime, "(id=1 rate=1) (id=2 rate=1) (id=3 rate=4) (id=4 rate=null)"},
		{view("ts DESC", "", "AND rate <> 2") + byTime, "(id=1 rate=1) (id=2 rate=null) (id=3 rate=null) (id=4 rate=null)"},
		{view("ts DESC", "", "") + byTime + " AND r.rate <> 2", "(id=1 rate=1) (id=2 rate=null) (id=3 rate=null) (id=4 rate=null)"},
		{view("ts DESC", "", "") + byTime + " JOIN v FOR SYSTEM_TIME AS OF s.ts AS again ON s.currency = again.currency WHERE again.rate = 2", "(id=2 rate=2)"},
		{view("seen DESC", "", "") + lookUp("v", "s.seen"), byArrival},
		{flink + lookUp("rates", "s.seen"), byArrival},
		{flink + lookUp("rates", "s.ts"), "(id=1 rate=1) (id=2 rate=2) (id=3 rate=2) (id=4 rate=null)"},
		{risingWave + lookUp("rates", "PROCTIME()"), byArrival},
		{view("ts DESC", "", "") + lookUp("v", "s.seen"), "no history"},
		{view("ts", "", "") + byTime, "no history"},
	} {
		files, jobs, err := open(c.text)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", c.text, err)
			}
			continue
		}
		checkTwins(t, c.text, files)
		if got := strings.Join(rowsOf(t, dir, files[0], jobs[0]), " "); got != c.want {
			t.Errorf("%s\ngives %s, want %s", files[0].Translation(), got, c.want)
		}
	}
}

func TestFlinkBeginsAtItsGroupsOffsetsByDefault(t *testing.T) {
	_, jobs, err := open(preludes["flink"] + allOrders + hint("properties.group.id", "g"))
	if err != nil {
		t.Fatal(err)
	}
	if got := jobs[0].Sources()[0].Startup; got != (plan.Startup{Group: "g"}) {
		t.Errorf("the startup is %+v", got)
	}
}

func TestAStateTTLBeforeWindowsOrFilesIsThatOfTheDeduplication(t *testing.T) {
	view, _ := countsOf(firstBy("ts"))
	for _, script := range []string{
		view + intoTopic + strings.Replace(byMinute, "orders", "r", 1),
		`CREATE CATALOG lake WITH ('type' = 'iceberg');
		CREATE TABLE lake.db.firsts (id BIGINT);
		INSERT INTO lake.db.firsts SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY seen) AS place FROM orders) WHERE place = 1;`,
	} {
		files, jobs, err := open(preludes["flink"] + setTTL + script)
		if err != nil {
			t.Fatalf("%s: %v", script, err)
		}
		if p := jobs[0]; p.First().Over() == nil || p.Expires() || p.Retention == plan.Forever || !strings.Contains(fmt.Sprint(files[0].Warnings), "by a deduplication.ttl") {
			t.Errorf("%s gives %q and\n%s", script, files[0].Warnings, files[0].Translation())
		}
	}
}

func TestAStateTTLThatNoJobCanHaveKeepsTheKeysAndWarns(t *testing.T) {
	view, _ := countsOf(firstBy("seen"))
	for _, script := range []string{
		view + intoTopic + strings.Replace(byMinute, "orders", "r", 1),
		intoTopic + "SELECT ROW_NUMBER() OVER (ORDER BY seen) FROM orders",
		intoTable + firstOrders,
	} {
		text := preludes["flink"] + setTTL + script
		files, _, err := open(text)
		if err != nil || !strings.Contains(fmt.Sprint(files[0].Warnings), "keeping its keys forever") {
			t.Fatalf("%s has no warning: %v", script, err)
		}
		if got, want := jobFileOf(t, text), jobFileOf(t, preludes["flink"]+script); got != want {
			t.Errorf("%s is\n%s\nand without the TTL\n%s", script, got, want)
		}
	}
}
