package query

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// ofSources renames the columns of salesColumns that mean something else in a job.
var ofSources = strings.NewReplacer("window_start", "began", "complete", "done")

// unordered matches an aggregate whose items are in no defined order.
var unordered = regexp.MustCompile(`_agg\(DISTINCT \S+(, '.')?\)`)

// topics has the same rows as relations, and as the files of sources.
type topics struct {
	dir      string
	source   relations
	rejected map[string][]string // the queries that are no views, by the error
}

func (d *topics) add(t *testing.T, name string, records [][]crdt.Value) {
	columns := lists.Map(salesColumns, func(c Column) Column { return Column{ofSources.Replace(c.Name), c.Type} })
	var lines strings.Builder
	for _, record := range records {
		members := lists.Map(upTo(len(record)), func(i int) string { return fmt.Sprintf("%q:%s", columns[i].Name, record[i].AppendJSON(nil)) })
		lines.WriteString("{" + strings.Join(members, ",") + "}\n")
	}
	if err := os.WriteFile(filepath.Join(d.dir, name), []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	d.source = append(d.source, holding(name, columns, records, nil))
}

// view returns the job of a query, whose columns it calls c1, c2 and so on.
func (d *topics) view(text string, columns int, zone string) (*plan.Plan, error) {
	var file string
	for _, r := range d.source {
		if strings.Contains(text, r.Name) {
			file += "CREATE SOURCE " + r.Name + ` (began TIMESTAMPTZ, country TEXT, "shopId" BIGINT, total DECIMAL(12,2), share DOUBLE, done BOOLEAN) WITH (format = 'json');` + "\n"
		}
	}
	names := lists.Map(upTo(columns), func(i int) string { return fmt.Sprint("c", i+1) })
	file += fmt.Sprintf("CREATE MATERIALIZED VIEW v (%s) WITH (time_zone = '%s') AS %s", strings.Join(names, ", "), zone, text)
	f, err := sqljob.Open("v.sql", []byte(file), nil)
	if err != nil {
		return nil, err
	}
	return f.Plan()
}

// rowsOf returns the types and the rows of a job, as a query of it would.
func (d *topics) rowsOf(t *testing.T, p *plan.Plan) (types []sqltype.Type, all [][]crdt.Value, _ error) {
	config := bounded.Config{Job: p, RecordTime: session.Now.UnixMilli()}
	for _, source := range p.Sources() {
		in := bounded.Input{Region: bounded.DefaultRegion, Topic: source.Topic, File: filepath.Join(d.dir, source.Topic)}
		if !source.Clock && !slices.Contains(config.Inputs, in) {
			config.Inputs = append(config.Inputs, in)
		}
	}
	run, err := bounded.New(config)
	if err != nil {
		return nil, nil, err
	}
	defer run.Close()
	if _, err := run.Read(t.Context()); err != nil {
		return nil, nil, err
	}
	members := lists.Map(slices.Concat(p.Last().KeyColumns(), p.Last().ValueColumns()), func(c plan.RowColumn) string { return c.Name })
	types = lists.Map(p.OwnColumns(), func(name string) sqltype.Type { return p.ColumnTypes()[name] })
	err = run.Rows(func(row *rows.Row) error {
		values := slices.Concat(row.KeyValues, row.Values)
		all = append(all, clone(lists.Map(p.OwnColumns(), func(name string) crdt.Value { return values[slices.Index(members, name)] })))
		return nil
	})
	return types, all, err
}

// sortedLines returns rows as texts that are equal for equal values. A job sums floats in another order.
func sortedLines(types []sqltype.Type, rows [][]crdt.Value) []string {
	return slices.Sorted(slices.Values(lists.Map(rows, func(row []crdt.Value) (line string) {
		for i, v := range row {
			v, _ = Conform(v, types[i])
			if n, err := strconv.ParseFloat(plain(v), 64); err == nil && types[i].Kind.IsNumber() {
				v = crdt.Text(fmt.Sprintf("%.6f", n+0))
			}
			if compact := new(bytes.Buffer); types[i].IsJSON() && json.Compact(compact, []byte(v.Text())) == nil {
				v = crdt.Text(compact.String())
			}
			line += plain(v) + "|"
		}
		return line
	})))
}

// compare reports whether a query is accepted as a view. It must then have the same rows and types.
func (d *topics) compare(t *testing.T, text, zoneName string) bool {
	text = ofSources.Replace(text)
	q, err := prepare(d.source, text)
	if err != nil || unordered.MatchString(text) {
		return false
	}
	s := session
	s.Zone, _ = zone.Load(zoneName)
	var want [][]crdt.Value
	if q.run(t.Context(), s, nil, func(row []crdt.Value) error { want = append(want, clone(row)); return nil }) != nil {
		return false // a job leaves out the record
	}
	p, err := d.view(text, len(q.Columns), zoneName)
	if mistakes, ok := errors.AsType[strict.ErrorList](err); ok {
		d.rejected[mistakes[0].What] = append(d.rejected[mistakes[0].What], text)
		return false
	} else if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	types, got, err := d.rowsOf(t, p)
	if err != nil {
		t.Errorf("%s\nfails as a view: %v", text, err)
		return true
	}
	for i, c := range q.Columns {
		if has, wanted := pgcatalog.TypeOf(types[i]).Name, pgcatalog.TypeOf(c.Type).Name; has != wanted {
			t.Errorf("%s\nhas the type %s in column %d of a view, and %s in a query", text, has, i+1, wanted)
		}
	}
	ofView, ofQuery := sortedLines(types, got), sortedLines(typesOf(q.Columns), want)
	if !slices.Equal(ofView, ofQuery) {
		only := func(a, b []string) []string {
			return lists.Filter(a, func(line string) bool { return !slices.Contains(b, line) })
		}
		t.Errorf("%s\nhas %d rows as a view in %s, with %.200s, and %d as a query, with %.200s", text, len(got), zoneName, fmt.Sprint(only(ofView, ofQuery)), len(want), fmt.Sprint(only(ofQuery, ofView)))
	}
	return true
}

func TestAQueryHasTheRowsOfItsView(t *testing.T) {
	long.Test(t, "it runs a job for each query")
	d, w := &topics{dir: t.TempDir(), rejected: map[string][]string{}}, newWriter(2)
	d.add(t, "sales", w.rows(80))
	d.add(t, "plans", w.rows(12))
	d.add(t, "refunds", w.rows(7))
	accepted := 0
	try := func(text, zone string) {
		if d.compare(t, text, zone) {
			accepted++
		}
	}
	for _, text := range queriesIn(t, "testdata/reads.sql") {
		try(text, "UTC")
	}
	for _, text := range queriesIn(t, "testdata/zones.sql") {
		try(text, "UTC")
		try(text, "America/New_York")
	}
	several := newWriter(*randomSeed)
	for range *randomReads / 2 {
		try(w.query(), "UTC")
		try(several.read(), "UTC")
	}
	for _, what := range lists.SortedKeys(d.rejected) {
		shortest := slices.MinFunc(d.rejected[what], func(a, b string) int { return len(a) - len(b) })
		t.Logf("%d times: %s\n%s", len(d.rejected[what]), what, shortest)
	}
	if accepted < 80+*randomReads/3 {
		t.Errorf("only %d queries are views too", accepted)
	}
}
