package sqljob

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
)

const root = "../../"

func beside(name string) ([]byte, error) {
	if name != "order.avsc" {
		return nil, fs.ErrNotExist
	}
	return []byte(`{"type":"record","name":"O","fields":[{"name":"ts","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"n","type":"long"}]}`), nil
}

func parse(name, text string) (*File, *plan.Plan, error) {
	f, err := Open(name, []byte(text), beside)
	if err != nil {
		return nil, nil, err
	}
	j, err := f.Plan()
	return f, j, err
}

func only(files []*File, err error) (*File, error) {
	if err != nil {
		return nil, err
	}
	return Pick(files, "")
}

func mustParse(t testing.TB, name, text string) (*File, *plan.Plan) {
	t.Helper()
	f, j, err := parse(name, text)
	if err != nil {
		t.Fatal(err)
	}
	return f, j
}

func read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestFilesKeepTheirTranslations(t *testing.T) {
	datadriven.RunTest(t, "testdata/translations", func(t *testing.T, d *datadriven.TestData) string {
		f, j := mustParse(t, "x.sql", d.Input)
		if _, err := job.Load("x.sql", f.Text, job.PinsOf(j)); err != nil {
			t.Errorf("a node can't read it with its pins: %v", err)
		}
		return strings.ReplaceAll(string(f.Translation()), "\n\n", "\n")
	})
}

// Each line of a case takes the place of its statement in a file that is right, or is added as the third line.
func TestMistakesPointAtTheSQLAndSayWhatToWrite(t *testing.T) {
	const columns = "ts TIMESTAMP, k TEXT, n INT, WATERMARK FOR ts AS ts"
	forms := map[string][3]string{
		"file":    {"%s"},
		"columns": {"CREATE SOURCE s (%s) WITH (format = 'json');", "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM s;"},
		"options": {"CREATE SOURCE s (" + columns + ") WITH (%s);", "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM s;"},
		"view":    {"CREATE SOURCE s (" + columns + ") WITH (format = 'json');", "CREATE MATERIALIZED VIEW %s;"},
		"more":    {"CREATE SOURCE s (" + columns + ") WITH (format = 'json');", "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM s;", "%s;"},
	}
	datadriven.RunTest(t, "testdata/mistakes", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for line := range strings.SplitSeq(d.Input, "\n") {
			form := forms[d.Cmd]
			text := strings.Replace(strings.Join(form[:], "\n"), "%s", line, 1)
			if d.Cmd == "query" {
				text = fileOf(line)
			}
			_, j, err := parse("x.sql", text)
			if err == nil {
				err = cmp.Or(j.Review.Unfit, j.Review.Unsaid)
			}
			if err == nil {
				t.Errorf("%s is taken", line)
				continue
			}
			for message := range strings.SplitSeq(err.Error(), "\n") {
				var row, column int
				if _, err := fmt.Sscanf(message, "x.sql:%d:%d:", &row, &column); err != nil {
					t.Fatalf("%s has no place", message)
				}
				_, what, _ := strings.Cut(message, " ")
				fmt.Fprintf(&out, "at «%.16s» %s\n", strings.Split(text, "\n")[row-1][column-1:], what)
			}
		}
		return out.String()
	})
}

func rowsOf(t *testing.T, j *plan.Plan, topic, file string) string {
	t.Helper()
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: log.NoTimestamp, Inputs: []bounded.Input{{Region: bounded.DefaultRegion, Topic: topic, File: file}}})
	if err != nil {
		t.Fatal(err)
	}
	if stats, err := r.Read(t.Context()); err != nil || stats.Invalid > 0 {
		t.Fatalf("%v, %+v", err, r.LeftOut())
	}
	var printed []byte
	if err := r.Rows(func(row *rows.Row) error {
		printed = append(rows.NewJSON(j.Last()).AppendRow(printed, row, false), '\n')
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return string(printed)
}

func TestAJobInSQLGivesTheRowsOfItsHandwrittenTwin(t *testing.T) {
	_, inSQL := mustParse(t, "x.sql", `
		CREATE SOURCE orders (ordered_at TIMESTAMP, country TEXT, item TEXT, quantity INT, price DOUBLE,
			WATERMARK FOR ordered_at AS ordered_at) WITH (format = 'csv');
		CREATE MATERIALIZED VIEW v AS
		SELECT lower(country) AS land, count(*) FILTER (WHERE price > 30) AS dear, count(DISTINCT item) AS items, count(*) AS n, sum(quantity) AS pieces,
			sum(quantity)::DOUBLE / count(*) AS mean
		FROM HOP(orders, ordered_at, INTERVAL '1' HOUR, INTERVAL '2' HOUR) WHERE item <> 'lamp' GROUP BY window_end, land HAVING count(*) > 2`)
	_, inYAML := mustParse(t, "x.yaml", `
name: v
sources:
  - topic: orders
    format: csv
    time: ordered_at
    where: item != "lamp"
    key: {land: lower(country)}
    aggregates: {dear: "sum(price > 30 ? 1 : 0)", items: distinct(item), n: count(), pieces: sum(quantity)}
window: {hopping: 2h, every: 1h}
derive: {mean: pieces / n}
having: n > 2`)
	const file = root + "examples/shop/orders.csv"
	if got, want := rowsOf(t, inSQL, "orders", file), rowsOf(t, inYAML, "orders", file); got != want || strings.Count(want, "\n") < 5 {
		t.Errorf("rows\n%s\nwant\n%s", got, want)
	}
}

func TestRowsHaveWhatTheSelectNamesAndFollowSQL(t *testing.T) {
	file := filepath.Join(t.TempDir(), "records")
	records := `{"ts":1000,"userId":"a","cart":{"price":0.10},"n":3}
{"ts":2000,"userId":"a","cart":{"price":0.20},"n":4}
{"ts":2000,"userId":"a","cart":{"price":9.00}}
{"ts":3000,"cart":{"price":1},"n":1}
{"ts":3000,"cart":{"price":1},"n":1}
{"ts":3000,"userId":"b","n":1}
`
	if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}
	_, j := mustParse(t, "x.sql", `
		CREATE SOURCE s (ts TIMESTAMP, userId TEXT, "cart.price" DECIMAL(6,2), n INT, WATERMARK FOR ts AS ts) WITH (format = 'json', time.unit = 'ms');
		CREATE MATERIALIZED VIEW v AS SELECT sum(n) / count(*) AS whole, userId, sum(cart.price) AS paid, max(ts) AS latest
		FROM s WHERE n > 0 GROUP BY 2 HAVING count(*) > 1`)
	const want = `{"window_start":null,"window_end":null,"key":{"userid":null},"whole":1,"paid":2.00,"latest":"1970-01-01T00:00:03.000Z"}
{"window_start":null,"window_end":null,"key":{"userid":"a"},"whole":3,"paid":0.30,"latest":"1970-01-01T00:00:02.000Z"}
`
	if got := rowsOf(t, j, "s", file); got != want {
		t.Errorf("rows\n%s\nwant\n%s", got, want)
	}
}

func TestAFileMeansTheSameAsWindowsSavesIt(t *testing.T) {
	const text = "CREATE SOURCE s (k TEXT) -- größe\nWITH (format = 'json');\nCREATE MATERIALIZED VIEW v AS SELECT count(*) FROM s WHERE k = 'a\nb';\n"
	want, _ := mustParse(t, "x.sql", text)
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	little, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	big, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(crlf)
	for _, saved := range []string{"\ufeff" + crlf, little, big} {
		if got, _ := mustParse(t, "X.SQL", saved); string(got.Translation()) != string(want.Translation()) {
			t.Errorf("%.10q gives\n%s", saved, got.Text)
		}
	}
	for _, unmarked := range []string{little[2:], big[2:]} {
		if _, err := OpenAll("x.sql", []byte(unmarked), nil); err == nil || !strings.Contains(err.Error(), "encoding UTF8: 0x00") {
			t.Errorf("%.10q: %v", unmarked, err)
		}
	}
}

func TestTheWholeJobsOfTheManualAreValid(t *testing.T) {
	wholeJob := regexp.MustCompile("```sql\n(CREATE (?:SOURCE|TABLE)[^`]*CREATE MATERIALIZED VIEW[^`]*)```")
	for _, page := range []string{"reference/sql.md", "reference/stages.md", "reference/retention.md", "reference/joins.md", "guides/deduplication.md"} {
		examples := wholeJob.FindAllStringSubmatch(read(t, root+"docs/"+page), -1)
		if len(examples) == 0 {
			t.Errorf("%s has no example", page)
		}
		for _, example := range examples {
			mustParse(t, "x.sql", example[1])
		}
	}
}

func TestAdviceIsGivenInSQL(t *testing.T) {
	f, _ := mustParse(t, "x.sql", read(t, root+"examples/shop/revenue.sql"))
	for advice, want := range map[strict.Setting]string{
		"time: {field: ts, unit: ms}":   "time.unit = 'ms'",
		`csv: {nulls: ["NULL", "n/a"]}`: "csv.nulls = 'NULL', csv.nulls = 'n/a'",
		"format: csv":                   "format = 'csv'",
		"out_of_orderness: 5m":          "a WATERMARK delay of INTERVAL '5m'",
		"time: {a: [}":                  "time: {a: [}",
	} {
		if got := sourcemap.Of(f.Text).Say(advice); got != want {
			t.Errorf("%s becomes %s", advice, got)
		}
	}
	if _, err := sql.ParseExpr("INTERVAL '1h30m'"); err != nil {
		t.Errorf("a job file's duration is no interval: %v", err)
	}
}

func TestColumnsThatDoubleEachOtherAreRefused(t *testing.T) {
	columns := "c0 INT"
	for i := range 60 {
		columns += fmt.Sprintf(", c%d AS c%d + c%d", i+1, i, i)
	}
	_, _, err := parse("x.sql", "CREATE SOURCE s ("+columns+") WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS SELECT sum(c60) FROM s")
	if err == nil || !strings.Contains(err.Error(), "too large") {
		t.Error(err)
	}
}

func FuzzYAMLReadsEveryTextAsItWasWritten(f *testing.F) {
	for _, s := range []string{"", "a", "null", "No", "~", "1e3", "0x1", "_1", "-6h", "1d", "a: b", "a #b", "a, b", "[", "'", "\"", "\t", "a\n", " a", "a ", "<<", "é\u2028", "x ? 1 : 0", "$key"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if s = strings.ToValidUTF8(s, "?"); s == "" || len(s) > 100 { // no name is empty
			return
		}
		at := sql.Pos{}
		written, _ := write(mapping(at, "", tall(mapping(at, "tall", text(at, s, s))), mapping(at, "flat", text(at, s, s))))
		var got map[string]map[any]any
		if err := yaml.Unmarshal(written, &got); err != nil || got["tall"][s] != s || got["flat"][s] != s {
			t.Errorf("%s is read as %#v, %v", written, got, err)
		}
	})
}

func FuzzEveryErrorHasAPlace(f *testing.F) {
	for text := range strings.SplitSeq(read(f, "testdata/translations"), "\ntranslate\n") {
		text, _, _ = strings.Cut(text, "----")
		f.Add(text)
	}
	for _, text := range queries(f) {
		f.Add(fileOf(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, _, err := parse("x.sql", text); err != nil && (!strings.HasPrefix(err.Error(), "x.sql:") || strings.HasPrefix(err.Error(), "x.sql:0")) {
			t.Error(err)
		}
	})
}

func BenchmarkOpen(b *testing.B) {
	text := []byte(read(b, root+"examples/shop/revenue.sql"))
	for b.Loop() {
		if _, err := Open("x.sql", text, beside); err != nil {
			b.Fatal(err)
		}
	}
}
