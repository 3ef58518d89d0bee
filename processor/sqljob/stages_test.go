package sqljob

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// fileOf returns the file of a query, or of some statements, with those of the sources a and b and of the table c that they name.
func fileOf(query string) string {
	query, _, _ = strings.Cut(query, "-- SQLite")
	var file string
	for _, name := range []string{"a", "b", "c"} {
		key, envelope := "", ""
		if name == "c" {
			key, envelope = " PRIMARY KEY", ", envelope = 'upsert'"
		}
		if regexp.MustCompile(`(FROM |JOIN |, |(?:TUMBLE|HOP|CUMULATE|SESSION)\()` + name + `\b[^.]`).MatchString(query + " ") {
			file += fmt.Sprintf("CREATE TABLE %s (id INT, k INT%s, x INT, t TEXT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json', time.unit = 'ms'%s);\n",
				name, key, envelope)
		}
	}
	if !strings.HasPrefix(query, "CREATE") {
		file += "CREATE MATERIALIZED VIEW v AS "
	}
	return file + query
}

// declarations matches the lines of a job file that fileOf decides, and the types that follow from those.
var declarations = regexp.MustCompile(`(?m)^ *(name|nulls|format|columns|time|types): .*\n`)

func TestQueriesKeepTheirStages(t *testing.T) {
	datadriven.RunTest(t, "testdata/stages", func(t *testing.T, d *datadriven.TestData) string {
		return declarations.ReplaceAllString(string(mustOpen(t, fileOf(d.Input)).Translation()), "")
	})
}

func TestGraphsKeepTheirStages(t *testing.T) {
	datadriven.RunTest(t, "testdata/graphs", func(t *testing.T, d *datadriven.TestData) string {
		f, _ := mustParse(t, "x.sql", fileOf(d.Input))
		return declarations.ReplaceAllString(string(f.Translation()), "")
	})
}

// queries returns all queries of testdata that are over the sources of fileOf, and right.
func queries(t testing.TB) (all []string) {
	for _, text := range strings.Split(read(t, "testdata/stages")+read(t, "testdata/graphs"), "\nquery\n")[1:] {
		query, _, _ := strings.Cut(text, "----")
		all = append(all, query)
	}
	listed := regexp.MustCompile(`(?m)^#.*\n+`).ReplaceAllString(read(t, "testdata/queries")+"\n"+read(t, "testdata/shapes")+"\n"+read(t, "testdata/rewrites")+"\n"+
		read(t, "testdata/sorted"), "")
	return append(all, strings.SplitAfter(listed, "\n\n")...)
}

// writeRecords writes a file for each source, and returns the statements that give SQLite the same. Many values are null or equal, and
// all times are whole seconds, so that many are exactly on a bound.
func writeRecords(t *testing.T, dir string) (script string) {
	random := rand.New(rand.NewPCG(1, 2))
	oneOf := func(values ...string) string { return values[random.IntN(len(values))] }
	for _, name := range []string{"a", "b", "c"} {
		var lines string
		table, keys := name, []string{"0", "1", "2", "3", "4", "null"}
		if name == "c" {
			table, keys = "changes", keys[:4]
		}
		script += "CREATE TABLE " + table + " (id, k, x, t, ts);\n"
		for id, ts := 0, 0; id < 80; id, ts = id+1, ts+1000*random.IntN(2) {
			values := []any{id, oneOf(keys...), oneOf("0", "1", "2", "3", "null"), oneOf(`"u"`, `"v"`, `"w"`, "null"), ts}
			lines += fmt.Sprintf(`{"id":%d,"k":%s,"x":%s,"t":%s,"ts":%d}`+"\n", values...)
			script += "INSERT INTO " + table + strings.ReplaceAll(fmt.Sprintf(" VALUES (%d, %s, %s, %s, %d);\n", values...), `"`, "'")
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return script + "CREATE VIEW c AS SELECT max(id) AS id, k, x, t, ts FROM changes GROUP BY k;\n"
}

// forSQLite returns a query in SQLite's words. Times are milliseconds there.
func forSQLite(query string) string {
	query = regexp.MustCompile(` DESC( NULLS \w+)?`).ReplaceAllStringFunc(query, func(order string) string {
		return cmp.Or(map[string]string{" DESC": " DESC NULLS FIRST"}[order], order)
	})
	if _, own, ok := strings.Cut(query, "-- SQLite"); ok {
		return own
	}
	query = regexp.MustCompile(`INTERVAL '(\d+)' SECOND`).ReplaceAllString(query, "${1}000")
	query = regexp.MustCompile(`TUMBLE\((\w+), ts, (\d+)\)`).ReplaceAllString(query, "(SELECT *, ts / $2 * $2 AS window_start, ts / $2 * $2 + $2 AS window_end FROM $1)")
	return strings.ReplaceAll(query, " ASC", " ASC NULLS LAST")
}

// flatRows returns the rows of a job over the files in a folder, with the key's members among the values, and times as milliseconds.
func flatRows(t *testing.T, j *plan.Plan, dir string) (printed []map[string]any) {
	config := bounded.Config{Job: j, RecordTime: log.NoTimestamp}
	for _, in := range j.Sources() {
		file := bounded.Input{Region: bounded.DefaultRegion, Topic: in.Topic, File: filepath.Join(dir, in.Topic)}
		if !slices.Contains(config.Inputs, file) {
			config.Inputs = append(config.Inputs, file)
		}
	}
	r, err := bounded.New(config)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	err = r.Rows(func(row *rows.Row) error {
		var flat map[string]any
		if err := json.Unmarshal(rows.NewJSON(j.Last()).AppendRow(nil, row, false), &flat); err != nil {
			return err
		}
		maps.Copy(flat, flat["key"].(map[string]any))
		for name, v := range flat {
			if at, err := time.Parse(time.RFC3339, fmt.Sprint(v)); err == nil {
				flat[name] = float64(at.UnixMilli())
			}
		}
		printed = append(printed, flat)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return printed
}

func TestQueriesGiveTheRowsThatSQLiteGives(t *testing.T) {
	if _, err := exec.LookPath("sqlite3"); err != nil {
		leftout.Skip(t, "SQL against SQLite", err)
	}
	dir := t.TempDir()
	script := writeRecords(t, dir)
	for _, query := range queries(t) {
		sqlite := exec.CommandContext(t.Context(), "sqlite3", "-bail", "-batch", "-init", os.DevNull, "-json")
		sqlite.Stdin = strings.NewReader(script + forSQLite(query) + ";")
		out, err := sqlite.CombinedOutput()
		var theirs []map[string]any
		if err != nil || json.Unmarshal(out, &theirs) != nil {
			t.Errorf("%sSQLite gives no rows: %v %s", query, err, out)
			continue
		}
		names := slices.Sorted(maps.Keys(theirs[0]))
		sorted := func(rows []map[string]any) (lines []string) {
			for _, row := range rows {
				var line string
				for _, name := range names {
					line += fmt.Sprint(" ", name, "=", row[name])
				}
				lines = append(lines, line+"\n")
			}
			return slices.Sorted(slices.Values(lines))
		}
		if f, j, err := parse("x.sql", fileOf(query)); err != nil {
			t.Errorf("%sis refused: %v", query, err)
		} else if got, want := sorted(flatRows(t, asOnANode(t, f, j), dir)), sorted(theirs); !slices.Equal(got, want) {
			t.Errorf("%sgives\n%s\nwant\n%s", query, got, want)
		}
	}
}

func TestARankingKeepsMoreColumnsThanOneRowHolds(t *testing.T) {
	dir, columns := t.TempDir(), "id"
	writeRecords(t, dir)
	for i := range 40 {
		columns += fmt.Sprintf(", id + %d AS c%d", i, i)
	}
	_, j := mustParse(t, "x.sql", fileOf("SELECT * FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY id DESC) AS n FROM (SELECT "+
		strings.ReplaceAll(columns, "id +", "max(id) +")+" FROM a GROUP BY id)) WHERE n = 2"))
	rows := flatRows(t, j, dir)
	for i := range 40 {
		if len(rows) != 1 || rows[0][fmt.Sprint("c", i)] != float64(78+i) {
			t.Fatalf("c%d of %v", i, rows)
		}
	}
}

func TestViewsThatDoubleEachOtherAreRefused(t *testing.T) {
	query := "WITH v0 AS (SELECT x FROM a)"
	for i := range 60 {
		query += fmt.Sprintf(", v%d AS (SELECT x + x AS x FROM v%d)", i+1, i)
	}
	if _, _, err := parse("x.sql", fileOf(query+" SELECT x FROM v60")); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Error(err)
	}
}

func TestAJobHasTwentyJoinsAndNoThousand(t *testing.T) {
	joins := func(n int) string {
		query := "SELECT c0.k FROM c c0"
		for i := range n {
			query += fmt.Sprintf(" JOIN c c%d ON c%[1]d.k = c%d.k", i+1, i)
		}
		return fileOf(query)
	}
	dir := t.TempDir()
	writeRecords(t, dir)
	if _, j := mustParse(t, "x.sql", joins(20)); len(flatRows(t, j, dir)) != 4 {
		t.Errorf("the table's four rows give %v", flatRows(t, j, dir))
	}
	if _, _, err := parse("x.sql", joins(900)); err == nil || !strings.Contains(err.Error(), "more than 64 stages") {
		t.Error(err)
	}
}

// As a tree, this graph would have 2^40 stages.
func TestViewsThatReadEachOtherTwiceArePlannedOnce(t *testing.T) {
	query := "WITH v0 AS (SELECT ts FROM a)"
	for i := range 40 {
		query += fmt.Sprintf(", v%d AS (SELECT ts FROM v%d UNION ALL SELECT ts FROM v%[2]d)", i+1, i)
	}
	_, j := mustParse(t, "x.sql", fileOf(query+" SELECT max_by(1, ts) FROM TUMBLE(v40, ts, INTERVAL '1' HOUR) GROUP BY window_end"))
	if n := len(j.Stages); n != 41 {
		t.Errorf("%d stages", n)
	}
}

func TestEveryQueryOfNEXMarkCanBeApplied(t *testing.T) {
	names, _ := filepath.Glob(root + "jepsen/nexmark/queries/*.sql")
	if len(names) != 23 {
		t.Fatalf("%d queries", len(names))
	}
	for _, name := range names {
		if _, j := mustParse(t, name, read(t, name)); j.Review.Unsaid != nil {
			t.Error(j.Review.Unsaid)
		}
	}
}
