package sqljob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sourcemap"
)

func TestAPlanThatFallsBackToUnboundedStateSaysSo(t *testing.T) {
	const hours = "TUMBLE(a, ts, INTERVAL '1' HOUR)"
	const byText = "SELECT window_start::text AS w, count(*) AS n FROM " + hours + " GROUP BY window_start::text"
	const unwatermarked = "CREATE SOURCE s (k INT, ts TIMESTAMP) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS "
	const firsts = "(SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY id ORDER BY ts) AS r FROM a) WHERE r = 1) f"
	const within = " JOIN b ON f.k = b.k AND b.ts BETWEEN f.ts AND f.ts + INTERVAL '1' HOUR"
	for _, c := range []struct{ query, want string }{
		{byText, "these windows by columns of a global window"},
		{"CREATE MATERIALIZED VIEW v WITH (ttl = '1d') AS " + byText, ""},
		{"CREATE MATERIALIZED VIEW v WITH (retention = 'forever') AS " + byText, ""},
		{"SELECT window_start, count(*) AS n FROM " + hours + " GROUP BY window_start", ""},
		{unwatermarked + "SELECT count(*) AS n FROM SESSION(s, ts, INTERVAL '1' HOUR) GROUP BY window_start, k", "the missing WATERMARK for ts"},
		{"SELECT f.id FROM " + firsts + within, "this interval join by a regular join"},
		{"CREATE MATERIALIZED VIEW v WITH (keep_event_time = true) AS SELECT f.id FROM " + firsts + within, ""},
		{"SELECT f.id FROM a AS f" + within, ""},
		{"SELECT count(*) FILTER (WHERE ts > now()) AS n FROM a", "by a join with the clock"},
		{"SELECT count(*) FILTER (WHERE ts > now()) AS n FROM a WHERE ts > now() - INTERVAL '1' DAY", ""},
		{"SELECT k, max(ts) > now() AS ahead FROM a GROUP BY k", ""},
		{"SELECT id FROM a WHERE k NOT IN (SELECT x FROM b)", "NOT IN by joins that keep all rows"},
		{"SELECT k FROM c WHERE k NOT IN (SELECT x FROM b WHERE x IS NOT NULL)", ""},
		{"SELECT id, sum(x) OVER (PARTITION BY k) AS total FROM a", "It keeps all rows"},
		{"SELECT id FROM a QUALIFY dense_rank() OVER (ORDER BY x) <= 2", "It keeps all rows"},
	} {
		f, _ := mustParse(t, "x.sql", fileOf(c.query))
		if got := strings.Join(f.Warnings, "\n"); !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s\nwarns %q, want %q", c.query, got, c.want)
		}
	}
}

// risingWaveEvents is the beginning of a script, with a place for settings.
const risingWaveEvents = `%s CREATE SOURCE a (k INT, x INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (connector = 'kafka', topic = 'a') FORMAT PLAIN ENCODE JSON;
	CREATE MATERIALIZED VIEW v AS `

// A script's views keep their rows for ever without saying so, so their retention silences no warning.
func TestAScriptThatFallsBackToUnboundedStateSaysSo(t *testing.T) {
	const byText = "SELECT window_start::text AS w, count(*) AS n FROM TUMBLE(a, ts, INTERVAL '1' HOUR) GROUP BY window_start::text"
	for settings, warns := range map[string]bool{"": true, "SET 'watershed.ttl' = '7d';": false} {
		f, _ := mustParse(t, "x.sql", fmt.Sprintf(risingWaveEvents, settings)+byText)
		got := strings.Join(f.Warnings, "\n")
		if strings.Contains(got, "the state of v is unbounded") != warns || strings.Contains(got, "SET 'watershed.ttl'") != warns {
			t.Errorf("with the settings %q the script warns %q", settings, got)
		}
	}
}

func TestRewritesKeepTheWindowsOfTheirPartitions(t *testing.T) {
	const hours = " FROM TUMBLE(a, ts, INTERVAL '1' HOUR) GROUP BY window_start, "
	for _, query := range []string{
		"SELECT k, count(*) AS n" + hours + "ROLLUP (k)",
		"SELECT k, sum(DISTINCT x) AS n" + hours + "k",
		"SELECT k, sum(DISTINCT x) AS n, avg(id) AS mean" + hours + "k",
		"SELECT k, sum(count(*)) OVER (PARTITION BY window_start) AS n" + hours + "k",
		"SELECT k, count(*) AS n" + hours + "k QUALIFY dense_rank() OVER (PARTITION BY window_start ORDER BY count(*) DESC) <= 2",
	} {
		if f, _ := mustParse(t, "x.sql", fileOf(query)); f.Warnings != nil || strings.Contains(string(f.Translation()), "global") {
			t.Errorf("%s\nwarns %q, and is\n%s", query, f.Warnings, f.Translation())
		}
	}
}

// A user may add a view to the file of a running job, which must then apply again.
func TestRewritingOneJobLeavesTheOthersAlone(t *testing.T) {
	const shared = "CREATE VIEW large AS SELECT * FROM a WHERE x > 1;\n"
	views := []string{
		"CREATE MATERIALIZED VIEW plain AS SELECT k, sum(x) AS total, total + 1 AS more FROM large GROUP BY k;\n",
		"CREATE MATERIALIZED VIEW one AS SELECT id, sum(x) OVER (PARTITION BY k) AS total FROM large;\n",
		"CREATE MATERIALIZED VIEW two AS SELECT id, count(*) OVER (PARTITION BY t) AS total FROM large;\n",
	}
	together, err := OpenAll("x.sql", []byte(fileOf(shared+strings.Join(views, ""))), beside)
	if err != nil {
		t.Fatal(err)
	}
	for i, view := range views {
		if alone, _ := mustParse(t, "x.sql", fileOf(shared+view)); !sourcemap.Same(alone.Text, together[i].Text) {
			t.Errorf("alone it is\n%s\nbeside the others\n%s", alone.Translation(), together[i].Translation())
		}
	}
}

func TestARewrittenJobHasTheColumnsOfItsSource(t *testing.T) {
	const source = `CREATE SOURCE s (userId INT, "shop.id" INT, buyer ROW<name TEXT>, items ARRAY<ROW<sku TEXT, n INT>>) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v AS `
	const first = ` QUALIFY row_number() OVER (PARTITION BY s.shop.id ORDER BY "$offset") = 1`
	for query, want := range map[string]string{
		`SELECT "userId" AS u, shop.id, s.buyer.name, "$key" AS k FROM s`: "[u shop.id name k]",
		`SELECT i.* FROM s, UNNEST(items) AS i`:                           "[sku n]",
	} {
		f, _ := mustParse(t, "x.sql", strings.Replace(source, " v AS", " v (PRIMARY KEY ("+strings.Fields(want[1:])[0]+")) AS", 1)+query+first)
		var names []string
		for _, c := range f.Columns {
			names = append(names, c.Name)
		}
		if got := fmt.Sprint(names); got != want {
			t.Errorf("%s has %s, want %s", query, got, want)
		}
	}
}

func TestACaseMayHaveHundredsOfBranches(t *testing.T) {
	var whens strings.Builder
	for i := range 300 {
		fmt.Fprintf(&whens, " WHEN t = 'shop-number-%d' THEN 'region-number-%[1]d'", i)
	}
	_, j := mustParse(t, "x.sql", fileOf("SELECT CASE"+whens.String()+" END AS area, count(*) AS n FROM TUMBLE(a, ts, INTERVAL '1' HOUR) GROUP BY 1, window_end"))
	if !strings.Contains(string(j.File), "region-number-299") {
		t.Error("the last branch is missing")
	}
}
