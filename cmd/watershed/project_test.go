package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeFiles returns a new directory with some files.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestCommandsTakeADirectoryAndAViewsRows(t *testing.T) {
	const source = "CREATE SOURCE a (n INT, ts TIMESTAMP, tags TEXT[], WATERMARK FOR ts AS ts) WITH (topic = 'raw.a', format = 'json');"
	dir := writeFiles(t, map[string]string{
		"p/sources.sql":   source,
		"p/v/doubled.sql": "CREATE VIEW doubled AS SELECT 2 * n AS m, ts, tags FROM a",
		"p/v/total.sql":   "CREATE MATERIALIZED VIEW total (Total) AS SELECT sum(m) FROM doubled; CREATE SINK FROM total WITH (kafka.topic = 't')",
		"p/above.sql":     "CREATE MATERIALIZED VIEW above (n) AS SELECT count(*) FROM total WHERE total > 5",
		"p/hourly.sql":    "CREATE MATERIALIZED VIEW hourly (n) AS SELECT sum(cardinality(tags)) FROM TUMBLE(doubled, ts, INTERVAL '1' HOUR) GROUP BY window_start",
		"p/.old/x.sql":    "nonsense",
		"one.sql":         source + "CREATE MATERIALIZED VIEW one (n) AS SELECT count(*) FROM a",
		"two.sql":         source + "CREATE MATERIALIZED VIEW two (n) AS SELECT sum(n) FROM a",
		"none/a":          `{"n":3,"ts":"2026-01-01T00:00:00Z","tags":["x"]}`,
		"doubled":         `{"m":4,"ts":"2026-01-01T05:00:00Z","tags":["x","y"]}` + "\n" + `{"m":1,"ts":"2026-01-01T00:00:00Z","tags":[]}`,
		"total":           `{"Total":7}`,
	})
	for _, c := range []struct{ args, prints, says string }{
		{"run @p --input raw.a=@none/a", `{"$job":"total","Total":6} {"$job":"above","n":1} {"$job":"hourly","n":1}`, ""},
		{"run --job @p/v --job @p/sources.sql --input a=@none/a", `{"Total":6}`, ""},
		{"run @one.sql @two.sql --input a=@none/a", `{"$job":"one","n":1} {"$job":"two","n":3}`, ""},
		{"run --job @one.sql --job @two.sql --input a=@none/a", `{"n":3}`, "two.sql replaces --job"},
		{"run @p --input doubled=@doubled --strict", `{"$job":"total","Total":5} {"$job":"above","n":0} {"$job":"hourly","n":0} {"$job":"hourly","n":2}`, ""},
		{"run @p --input total=@total --strict", `{"n":1}`, "not run, for lack of an input: hourly"},
		{"run @p --input total=@total --view above", `{"n":1}`, ""},
		{"run @p --input tota=@total", "", `no job reads topic "tota"`},
		{"job validate @none", "", "has no file whose name ends in .sql"},
		{"job validate @p/v --output jsonl", "", `doubled.sql:1:57: relation "a" does not exist`},
	} {
		out, errs, status := watershed(t, strings.Fields(strings.ReplaceAll(c.args, "@", dir+"/"))...)
		rows := strings.Join(strings.Fields(string(out)), " ")
		if (status == 0) != (c.prints != "") || (status == 0 && rows != c.prints) || !strings.Contains(errs, c.says) {
			t.Errorf("%s: status %d\n%s%s", c.args, status, out, errs)
		}
	}
}

func TestTheMarketplacesReportsRunOnTheRowsOfItsSharedView(t *testing.T) {
	const example = "../../examples/marketplace"
	out, errs, status := watershed(t, "run", example, "--view", "daily_revenue", "--input", "enriched_orders="+example+"/tests/enriched_orders.jsonl", "--strict")
	if status != 0 || !strings.Contains(string(out), `"country":"PT"},"orders":2,"revenue":24.70}`) {
		t.Errorf("status %d\n%s%s", status, out, errs)
	}
}

func TestAProjectsLinksAreFollowedOrReported(t *testing.T) {
	const sink = "CREATE SINK FROM total WITH (kafka.topic = 'totals');"
	dir := writeFiles(t, map[string]string{
		"p/views.sql":          "CREATE SOURCE a (n INT) WITH (format = 'json'); CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM a;",
		"production/kafka.sql": sink,
	})
	link := func(target, name string) {
		if err := os.Symlink(target, filepath.Join(dir, "p", name)); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(wantStatus int, want string) {
		t.Helper()
		out, errs, status := watershed(t, "job", "validate", filepath.Join(dir, "p"), "--output", "table")
		if status != wantStatus || !strings.Contains(string(out)+errs, want) {
			t.Errorf("want %q: status %d\n%s%s", want, status, out, errs)
		}
	}
	link("../production", "sinks")
	link("../production", "twice")
	link(".", "loop")
	expect(0, "totals")
	link("../production/kafka.sql", "the copy.sql")
	expect(1, "the copy.sql:1:")
	link("../staging", "gone")
	expect(1, "gone leads nowhere")
}
