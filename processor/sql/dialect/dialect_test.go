package dialect_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// preludes declares, on one line, the tables that the cases of each engine can read. testdata has a file for each topic.
var preludes = map[string]string{
	"flink": strings.ReplaceAll(`
		CREATE TABLE orders (id BIGINT, shopId STRING, n INT, ts TIMESTAMP(3), tags ARRAY<STRING>, buyer ROW<Name STRING, age INT>, seen AS PROCTIME(),
			WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
		CREATE TABLE shops (shopId STRING, town STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (shopId) NOT ENFORCED)
			WITH ('connector' = 'upsert-kafka', 'topic' = 'shops', 'key.format' = 'json', 'value.format' = 'json');`, "\n", " "),
	"risingwave": strings.ReplaceAll(`
		CREATE SOURCE orders (id BIGINT, shopId VARCHAR, n INT, ts TIMESTAMP, tags VARCHAR[], buyer STRUCT<Name VARCHAR, age INT>)
			WITH (connector = 'kafka', topic = 'orders') FORMAT PLAIN ENCODE JSON;
		CREATE TABLE shops (shopId VARCHAR PRIMARY KEY, town VARCHAR) WITH (connector = 'kafka', topic = 'shops') FORMAT UPSERT ENCODE JSON;`, "\n", " "),
}

// open returns the jobs of a text as nodes would take them.
func open(text string) (files []*sqljob.File, jobs []*plan.Plan, _ error) {
	files, err := sqljob.OpenAll("x.sql", []byte(text), func(string) ([]byte, error) { return nil, os.ErrNotExist })
	for _, f := range files {
		j, err := f.Plan()
		if err == nil {
			err = cmp.Or(j.Review.Unfit, j.Review.Unsaid)
		}
		if err != nil {
			return nil, nil, err
		}
		jobs = append(jobs, j)
	}
	return files, jobs, err
}

// checkTwins checks that a script, what job import prints, and what is kept of it are the same jobs.
func checkTwins(t *testing.T, text string, files []*sqljob.File) {
	t.Helper()
	printed, _, _ := sqljob.Import("x.sql", []byte(text))
	for _, twin := range []string{printed, sourcemap.Of(files[0].Text).Text()} {
		again, _, err := open(twin)
		if !slices.EqualFunc(files, again, func(a, b *sqljob.File) bool { return sourcemap.Same(a.Text, b.Text) }) {
			t.Errorf("%s\nis another job than\n%s\n%v", twin, text, err)
		}
	}
}

// rowsOf returns the rows of a job over the topics in a folder, sorted, and without the day of their times.
func rowsOf(t *testing.T, dir string, f *sqljob.File, j *plan.Plan) []string {
	rows, leftOut := run(t, dir, f, j)
	if leftOut != "" {
		t.Error(leftOut)
	}
	return rows
}

// run is rowsOf for records that may be invalid.
func run(t *testing.T, dir string, f *sqljob.File, j *plan.Plan) (printed []string, leftOut string) {
	if pinned, err := job.Load(j.Name, j.File, job.PinsOf(j)); err != nil || pinned.Meaning() != j.Meaning() {
		t.Errorf("under its own pins, as in a region, %s has another meaning: %v", j.Name, err)
	}
	config := bounded.Config{Job: j, RecordTime: time.Date(2026, 3, 1, 12, 0, 30, 0, time.UTC).UnixMilli()}
	for _, in := range j.Sources() {
		topic := cmp.Or(in.CopyOf, in.Topic)
		if file := (bounded.Input{Region: bounded.DefaultRegion, Topic: topic, File: filepath.Join(dir, topic+".jsonl")}); !slices.Contains(config.Inputs, file) {
			config.Inputs = append(config.Inputs, file)
		}
	}
	r, err := bounded.New(config)
	if err != nil {
		t.Fatal(err)
	}
	if stats, err := r.Read(t.Context()); err != nil || stats.Invalid > 0 {
		leftOut = fmt.Sprintf("%v, %+v", err, r.LeftOut())
	}
	if err := r.Rows(func(row *rows.Row) error {
		var members map[string]json.RawMessage
		err := json.Unmarshal(rows.NewJSON(j.Last()).AppendRow(nil, row, false), &members)
		err = cmp.Or(err, json.Unmarshal(members["key"], &members))
		values := lists.Map(f.Columns, func(c sqljob.Column) string {
			return c.Name + "=" + string(members[j.Outward.Written.MemberOf(c.Member)])
		})
		printed = append(printed, "("+noise.Replace(strings.Join(values, " "))+")")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(printed)
	return printed, leftOut
}

var dialectNote = regexp.MustCompile(` \(read as a \w+ script because of line 1\)`)

// withoutDialect returns an error without the note that all errors of a prelude's script have.
func withoutDialect(t *testing.T, message string) string {
	if !dialectNote.MatchString(message) {
		t.Errorf("the error names no dialect: %s", message)
	}
	return dialectNote.ReplaceAllString(message, "")
}

var noise = strings.NewReplacer("2026-03-01T", "", ".000Z", "", `"`, "")

func TestScriptsGiveTheRowsOfTheirEngines(t *testing.T) {
	datadriven.RunTest(t, "testdata/rows", func(t *testing.T, d *datadriven.TestData) string {
		text := preludes[d.Cmd] + "\n" + d.Input
		files, jobs, err := open(text)
		if err != nil {
			return withoutDialect(t, err.Error())
		}
		var lines []string
		for i, j := range jobs {
			lines = append(lines, j.Name+": "+strings.Join(rowsOf(t, "testdata", files[i], j), " "))
		}
		return strings.Join(lines, "\n")
	})
}

// A running script is applied again with a later build, which must not translate it otherwise.
func TestScriptsKeepTheirTranslationsAndReports(t *testing.T) {
	datadriven.RunTest(t, "testdata/imports", func(t *testing.T, d *datadriven.TestData) string {
		files, _, err := open(d.Input)
		if err != nil {
			return err.Error()
		}
		checkTwins(t, d.Input, files)
		script, err := dialect.Translate(d.Input)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(script.String(), "\n\n", "\n") + strings.Join(files[0].Warnings, "\n")
	})
}

// Each line of a case is a script of its own.
func TestRefusalsPointIntoTheScript(t *testing.T) {
	datadriven.RunTest(t, "testdata/refusals", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for line := range strings.SplitSeq(d.Input, "\n") {
			text := preludes[d.Cmd] + "\n" + line
			_, _, err := open(text)
			wrong, ok := errors.AsType[strict.ErrorList](err)
			if !ok {
				t.Errorf("%s: the error is %v", line, err)
				continue
			}
			e := wrong[0]
			e.What, e.Expected = dialectNote.ReplaceAllString(e.What, ""), dialectNote.ReplaceAllString(e.Expected, "")
			fmt.Fprintf(&out, "at «%.16s» %s; %s\n", strings.Split(text, "\n")[e.Line-1][e.Column-1:], e.What, e.Expected)
		}
		return out.String()
	})
}

func TestAJobDoesNotChangeWithTheOtherResultsOfItsScript(t *testing.T) {
	const first = "CREATE TABLE a WITH ('connector' = 'print') AS SELECT COUNT(*) AS c FROM orders GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE);"
	const second = "CREATE TABLE b WITH ('connector' = 'print') AS SELECT id, town FROM orders JOIN shops USING (shopId);"
	_, alone, err := open(preludes["flink"] + second)
	_, both, errOfBoth := open(preludes["flink"] + first + second)
	if err != nil || errOfBoth != nil || alone[0].Meaning() != both[1].Meaning() {
		t.Errorf("the job has changed: %v, %v", err, errOfBoth)
	}
}

func TestWatershedsOwnSQLIsNoScript(t *testing.T) {
	for _, text := range []string{
		"CREATE TABLE s (connector TEXT) WITH ('topic' = 'connector', 'format' = 'json'); -- WITH ('connector' = 'kafka'); INSERT INTO x",
		"CREATE MATERIALIZED VIEW v AS SELECT (connector = 'kafka'), 'connector' = k FROM s WHERE k = ' with ( connector = ; create stream x'",
		"/*+ /* nested */ ; CREATE STREAM x */ CREATE SOURCE s (password TEXT) WITH (format = 'json')",
	} {
		if dialect.IsScript(text) || dialect.Redact(text) != text {
			t.Errorf("%s is taken for a script", text)
		}
	}
}

func TestAScriptThatGrowsWithoutBoundIsRefused(t *testing.T) {
	doubled := func(first, next, last string) string {
		for i := range 60 {
			first += fmt.Sprintf(next, i+1, i)
		}
		return first + last
	}
	for _, text := range []string{
		doubled("CREATE VIEW v0 AS SELECT n FROM orders;", "CREATE VIEW v%d AS SELECT n FROM v%d UNION ALL SELECT n FROM v%[2]d;", "SELECT n FROM v60"),
		"CREATE FUNCTION f(x INT) RETURNS INT RETURN x + x; SELECT " + strings.Repeat("f(", 60) + "n" + strings.Repeat(")", 60) + " FROM orders",
		"CREATE FUNCTION f(x INT) RETURNS INT RETURN f(x); SELECT f(n) FROM orders",
		"CREATE VIEW v AS SELECT n FROM v; SELECT n FROM v",
	} {
		_, err := dialect.Translate(preludes["risingwave"] + text)
		if e, ok := errors.AsType[*sql.Error](err); !ok || e.Code != sql.TooComplex {
			t.Errorf("%.50s: the error is %v", text, err)
		}
	}
}

func FuzzAScriptIsTranslatedOrRefusedAtAPlace(f *testing.F) {
	cases := regexp.MustCompile(`(?ms)^(flink|risingwave|script)\n(.*?)^----`)
	for _, name := range []string{"testdata/rows", "testdata/imports"} {
		text, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		for _, found := range cases.FindAllStringSubmatch(string(text), -1) {
			f.Add(found[1], found[2])
		}
	}
	f.Fuzz(func(t *testing.T, engine, text string) {
		text = preludes[engine] + text
		files, _, err := open(text)
		if err == nil {
			checkTwins(t, text, files)
		} else if !strings.HasPrefix(err.Error(), "x.sql:") || strings.HasPrefix(err.Error(), "x.sql:0") {
			t.Error(err)
		}
	})
}

func TestASettingHoldsForTheResultsAfterIt(t *testing.T) {
	const count = "SELECT COUNT(*) AS c FROM orders;"
	files, _, err := open(preludes["flink"] + count + "SET 'watershed.ttl' = '7d';" + count + "RESET 'watershed.ttl';" + count)
	expires := lists.Map(files, func(f *sqljob.File) bool { return strings.Contains(string(f.Text), "\nttl: ") })
	if !slices.Equal(expires, []bool{false, true, false}) {
		t.Errorf("the jobs with a ttl are %v: %v", expires, err)
	}
}

func TestAnEmptyFieldOfFlinksCSVIsAnEmptyText(t *testing.T) {
	for option, want := range map[string]string{
		"":                           "(s= n=null) (s=0 n=0)",
		", 'csv.null-literal' = ''":  "(s=0 n=0) (s=null n=null)",
		", 'csv.null-literal' = '0'": "(s= n=null) (s=null n=null)",
	} {
		rows, _ := runOn(t, "id,s,n\n1,,\n2,0,0\n", "CREATE TABLE t (id INT, s STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'csv'"+option+"); SELECT s, n FROM t")
		if rows != want {
			t.Errorf("with %q the rows are %s, want %s", option, rows, want)
		}
	}
}

// Each case has a record that gives the engine's value, and one that can't.
func TestARecordThatWouldGiveAnotherValueIsInvalid(t *testing.T) {
	const flink = "CREATE TABLE t (s STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');"
	for _, c := range []struct{ table, expr, good, want, bad, why string }{
		{flink, "UPPER(s)", `"éß"`, "ÉSS", `"ﬁn"`, "UPPER takes"},
		{flink, "LOWER(s)", `"ΣΟ"`, "σο", `"ΟΣ"`, "LOWER has"},
		{flink, "LPAD(s, 3, '-')", `"€"`, "--€", `"😀"`, "twice"},
		{flink, "OVERLAY(s PLACING 'x' FROM 2)", `"€ab"`, "€xb", `"😀ab"`, "twice"},
		{flink, "REGEXP(s, 'a$|b')", `"a"`, "true", `"a\n"`, "line break"},
		{flink, "REGEXP(s, '(?m)^a')", `"b\na"`, "true", `"b\ra"`, "other lines"},
		{flink, `REGEXP(s, '\ba')`, `"€a"`, "true", `"éa"`, "bounds of words"},
		{flink, "TRY_CAST(s AS DOUBLE)", `"nan"`, "null", `"NaN"`, "NaN"},
	} {
		rows, leftOut := runOn(t, fmt.Sprintf("{\"s\":%s}\n{\"s\":%s}\n", c.good, c.bad), c.table+"SELECT "+c.expr+" AS x FROM t")
		if rows != "(x="+c.want+")" || !strings.Contains(leftOut, c.why) {
			t.Errorf("%s gives %s, and leaves out %s", c.expr, rows, leftOut)
		}
	}
}

func TestFlinksLagWithADefaultGivesNoNull(t *testing.T) {
	rows, _ := runOn(t, `{"id":1,"n":7}`+"\n"+`{"id":2}`+"\n"+`{"id":3}`, `CREATE TABLE t (id INT, n INT, p AS PROCTIME())
		WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json'); SELECT id, LAG(n, 1, 0) OVER (ORDER BY p) AS x FROM t`)
	if rows != "(id=1 x=0) (id=2 x=7)" {
		t.Errorf("the rows are %s", rows)
	}
}

// runOn runs a script over records of the topic t.
func runOn(t *testing.T, records, script string) (rows, leftOut string) {
	dir := t.TempDir()
	files, jobs, err := open(script)
	if err := cmp.Or(err, os.WriteFile(filepath.Join(dir, "t.jsonl"), []byte(records), 0o600)); err != nil {
		t.Fatal(err)
	}
	checkTwins(t, script, files)
	all, leftOut := run(t, dir, files[0], jobs[0])
	return strings.Join(all, " "), leftOut
}

func TestNothingInAScriptTakesBackAScope(t *testing.T) {
	for _, script := range []string{
		preludes["flink"] + `SET 'watershed.scope' = 'region'; SELECT count(*) AS n FROM orders; SET 'watershed.scope' = 'OTHER';`,
		preludes["risingwave"] + `CREATE MATERIALIZED VIEW a WITH (watershed.scope = 'OTHER') AS SELECT n, count(*) AS c FROM orders GROUP BY n;
			CREATE MATERIALIZED VIEW b WITH (watershed.scope = 'region') AS SELECT max(c) AS most FROM a;`,
	} {
		if _, jobs, err := open(strings.ReplaceAll(script, "OTHER", "region")); err != nil || !jobs[len(jobs)-1].Scope.Regional {
			t.Errorf("with one scope there is no regional job: %v", err)
		}
		if _, _, err := open(strings.ReplaceAll(script, "OTHER", "global")); !strings.Contains(fmt.Sprint(err), "watershed.scope has another value") {
			t.Errorf("with two scopes: %v", err)
		}
	}
}
