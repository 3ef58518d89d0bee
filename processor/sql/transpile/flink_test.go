package transpile_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/flink"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

var (
	answers = flag.String("answers", "testdata/flink.jsonl", "the file of Flink's answers")
	seed    = flag.Uint64("flink", 0, "first write that file anew, by asking a real Flink about the samples of this seed")
	depth   = flag.Int("depth", 0, "of the expressions within each form")
	only    = flag.String("forms", "", "a regular expression that the forms must match")
)

// sample is an expression over the rows of r or a query, with Flink's answer.
type sample struct {
	SQL  string
	Zone string `json:",omitempty"`
	flink.Answer
}

func (s *sample) isQuery() bool { return strings.HasPrefix(s.SQL, "SELECT") }

var readsZone = regexp.MustCompile(`\bw\b|UNIX|LTZ`)

// generate returns a sample of each variant of each form.
func generate() (all []*sample) {
	g := generator{rand.New(rand.NewPCG(*seed, 0))}
	forms := slices.Concat(queries, queries[:4], queries[:4])
	for _, typ := range []byte("IFEDSBAT") {
		forms = append(forms, slices.Concat(lists.Map(formsOf(typ), variants)...)...)
	}
	for _, form := range lists.Filter(forms, regexp.MustCompile(*only).MatchString) {
		s := &sample{SQL: g.fill(form, *depth)}
		all = append(all, s)
		if readsZone.MatchString(s.SQL) {
			all = append(all, &sample{SQL: s.SQL, Zone: "Europe/Zurich"})
		}
	}
	return all
}

// tableInSQL returns a query that gives the rows of r.
func tableInSQL() string {
	var rows []string
	for row := range rowCount {
		rows = append(rows, "("+strings.Join(lists.Map(columns, func(c column) string { v, _ := c.at(row); return "'" + v + "'" }), ", ")+")")
	}
	items := lists.Map(columns, func(c column) string { return fmt.Sprintf("CAST(NULLIF(%s, '-') AS %s) AS %[1]s", c.name, c.typ) })
	names := lists.Map(columns, func(c column) string { return c.name })
	return fmt.Sprintf("SELECT %s FROM (VALUES %s) AS v (%s)", strings.Join(items, ", "), strings.Join(rows, ", "), strings.Join(names, ", "))
}

// record asks Flink, and writes its answers.
func record(t *testing.T) {
	ask := flink.Serve(t)
	if a := ask(flink.Request{Query: tableInSQL(), Stream: "r"}); a.Error != "" {
		t.Fatal(a.Error)
	}
	all := generate()
	byZone := map[string][]*sample{}
	for _, s := range all {
		if s.isQuery() {
			s.Answer = ask(flink.Request{Query: s.SQL, Zone: s.Zone, Run: true})
			continue
		}
		s.Answer = ask(flink.Request{Query: "SELECT " + s.SQL + " FROM r"})
		if s.Error == "" {
			byZone[s.Zone] = append(byZone[s.Zone], s)
		}
	}
	for _, valid := range byZone {
		for batch := range slices.Chunk(valid, 32) {
			askTogether(ask, batch)
		}
	}
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	encoder.SetEscapeHTML(false)
	for _, s := range all {
		s.Error = fmt.Sprintf("%.150s", s.Error)
		must(t, encoder.Encode(s))
	}
	must(t, os.WriteFile(*answers, lines.Bytes(), 0o644))
}

// askTogether computes expressions in one job, and in halves if that fails. Each gets one row with all its values.
func askTogether(ask func(flink.Request) flink.Answer, batch []*sample) {
	items := lists.Map(batch, func(s *sample) string { return s.SQL })
	switch a := ask(flink.Request{Query: "SELECT " + strings.Join(items, ", ") + " FROM r", Zone: batch[0].Zone, Run: true}); {
	case a.Error == "":
		for i, s := range batch {
			s.Rows = [][]*string{lists.Map(a.Rows, func(row []*string) *string { return row[i] })}
		}
	case len(batch) == 1:
		batch[0].Error = a.Error
	default:
		askTogether(ask, batch[:len(batch)/2])
		askTogether(ask, batch[len(batch)/2:])
	}
}

// Each sample gives Flink's values or is refused. A record may also be invalid, which is said.
func TestScriptsGiveWhatFlinkGives(t *testing.T) {
	long.Test(t, "it translates and runs 600 scripts")
	if *seed != 0 {
		record(t)
	}
	compareEvery(t, 1)
}

func TestSomeScriptsGiveFlinksRecordedAnswers(t *testing.T) { compareEvery(t, 5) }

// compareEvery compares every nth sample.
func compareEvery(t *testing.T, n int) {
	recorded, err := os.ReadFile(*answers)
	must(t, err)
	c := comparison{t, writeRecords(t), map[string]int{}}
	for lines := range slices.Chunk(slices.Collect(bytes.Lines(recorded)), n) {
		var s sample
		must(t, json.Unmarshal(lines[0], &s))
		c.compare(&s)
	}
	t.Log(c.counts)
	if c.counts["samples"] <= 10*c.counts["refused"] || c.counts["equal values"] < 50*c.counts["invalid records"] {
		t.Error("too much is excused")
	}
}

type comparison struct {
	*testing.T
	file   string
	counts map[string]int
}

func (c comparison) compare(s *sample) {
	if s.Error != "" {
		c.counts["Flink fails"]++
		return
	}
	c.counts["samples"]++
	query := s.SQL
	if !s.isQuery() {
		query = "SELECT id, " + s.SQL + " AS x FROM r"
	}
	rows, err := run(c.T, "SET 'table.local-time-zone' = '"+cmp.Or(s.Zone, "UTC")+"';"+scripts["flink"]+query, c.file)
	switch {
	case err != nil:
		c.counts["refused"]++
		c.Logf("%s is refused: %v", s.SQL, err)
	case s.isQuery():
		c.compareRows(s, rows)
	default:
		c.compareType(s)
		c.compareValues(s, rows)
	}
}

func (c comparison) compareType(s *sample) {
	x, err := rewrite(transpile.Rewriter{Engine: transpile.Flink}, s.SQL)
	if err != nil || x.Type.String() != typeNamed(s.Types[0]).String() {
		c.Errorf("%s is %s, and in Flink %s (%v)", s.SQL, x.Type, s.Types[0], err)
	}
}

// roundsFreely matches the functions whose last bit Java leaves open.
var roundsFreely = regexp.MustCompile(`^(A?SINH?|A?COSH?|A?TAN[H2]?|COT|EXP|LN|LOG\d*|POWER)\(`)

func (c comparison) compareValues(s *sample, rows []map[string]any) {
	if invalid := rowCount - len(rows); invalid > 0 {
		c.counts["invalid records"] += invalid
		c.Logf("%s makes %d records invalid", s.SQL, invalid)
	}
	var wrong []string
	for _, row := range rows {
		id, _ := strconv.Atoi(fmt.Sprint(row["id"]))
		got := spell(row["x"], s.Types[0])
		want := spell(s.Rows[0][id], s.Types[0])
		a, _ := strconv.ParseFloat(got, 64)
		b, _ := strconv.ParseFloat(want, 64)
		switch {
		case got == want:
			c.counts["equal values"]++
		case roundsFreely.MatchString(s.SQL) && math.Abs(a-b) < 5e-16*math.Abs(b):
			c.counts["last bits"]++
		default:
			wrong = append(wrong, fmt.Sprintf("row %d: %s, Flink %s", id, got, want))
		}
	}
	if wrong != nil {
		c.Errorf("%s %s\n%s", s.SQL, s.Zone, strings.Join(wrong, "; "))
	}
}

func (c comparison) compareRows(s *sample, rows []map[string]any) {
	script, err := sql.ParseScript(s.SQL)
	must(c.T, err)
	got := make([]string, len(rows))
	want := make([]string, len(s.Rows))
	for i, item := range script.Statements[0].(*sql.Select).Items {
		if name, ok := item.Expr.(*sql.Column); ok && item.As.Text == "" {
			item.As = name.Path[len(name.Path)-1]
		}
		for r, row := range rows {
			got[r] += spell(row[item.As.Text], s.Types[i]) + ","
		}
		for r, row := range s.Rows {
			want[r] += spell(row[i], s.Types[i]) + ","
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.Errorf("%s\ngives %s\nFlink %s", s.SQL, got, want)
	}
}

// spell gives a value of Flink or of JSON one spelling. A decimal keeps its places.
func spell(v any, typ string) string {
	if v == nil || v == (*string)(nil) {
		return "null"
	}
	if text, ok := v.(*string); ok {
		v = *text
	}
	s := fmt.Sprint(v)
	switch name, _, _ := strings.Cut(typ, "("); name {
	case "STRING", "CHAR", "VARCHAR":
		return strconv.Quote(s)
	case "DOUBLE", "FLOAT":
		f, _ := strconv.ParseFloat(s, map[string]int{"DOUBLE": 64, "FLOAT": 32}[name])
		if f == 0 { // -0 is the same number. In a text its sign counts
			return "0"
		}
		return fmt.Sprint(f)
	}
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if at, err := time.Parse(layout, strings.TrimSuffix(s, "Z")); err == nil {
			return at.Format(time.RFC3339Nano)
		}
	}
	return s
}
