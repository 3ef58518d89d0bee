package sqljob

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// recordFiles is a query.Source of the files that writeRecords has written.
type recordFiles []query.Relation

func (r recordFiles) Relations(context.Context) ([]query.Relation, error) { return r, nil }

func readRecords(t *testing.T, dir string) (all recordFiles) {
	number := sqltype.Type{Kind: sqltype.Int, Narrow: true}
	columns := []query.Column{{Name: "id", Type: number}, {Name: "k", Type: number}, {Name: "x", Type: number},
		{Name: "t", Type: sqltype.Of(sqltype.Text)}, {Name: "ts", Type: sqltype.Of(sqltype.Timestamp)}}
	for _, name := range []string{"a", "b", "c"} {
		r := query.Relation{Name: name, Columns: columns}
		var rows [][]crdt.Value
		for line := range strings.Lines(read(t, filepath.Join(dir, name))) {
			var record map[string]any
			if err := json.Unmarshal([]byte(line), &record); err != nil {
				t.Fatal(err)
			}
			row := lists.Map(columns, func(c query.Column) crdt.Value { return valueOf(record[c.Name], c.Type) })
			if name == "c" {
				r.Key = []int{1}
				rows = slices.DeleteFunc(rows, func(old []crdt.Value) bool { return old[1] == row[1] })
			}
			rows = append(rows, row)
		}
		r.Scan = func(_ context.Context, s query.Scan) (err error) {
			for i := 0; i < len(rows) && err == nil; i++ {
				err = s.Row(rows[i])
			}
			return err
		}
		all = append(all, r)
	}
	return all
}

func valueOf(decoded any, t sqltype.Type) crdt.Value {
	switch v := decoded.(type) {
	case string:
		return crdt.Text(v)
	case float64:
		if t.IsTime() {
			return query.Time(int64(v))
		}
		return crdt.Int(int64(v))
	}
	return crdt.Null()
}

// asQuery returns the query of a text's last view, with the other views in its WITH.
func asQuery(t *testing.T, text string) *sql.Select {
	statements, err := sql.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	var views []*sql.CreateView
	for _, s := range statements {
		if v, ok := s.(*sql.CreateView); ok {
			views = append(views, v)
		}
	}
	last := slices.IndexFunc(views, func(v *sql.CreateView) bool { return v.Materialized })
	q := sql.AllOf(views[last].Select)
	q.With = slices.Delete(views, last, last+1)
	return q
}

// rowsOfQuery returns them as flatRows does.
func rowsOfQuery(ctx context.Context, source query.Source, s *sql.Select) (rows []map[string]any, _ error) {
	q, err := query.Prepare(ctx, source, s, nil)
	if err != nil {
		return nil, err
	}
	for row, err := range q.Rows(ctx, query.Session{}, nil) {
		flat := map[string]any{}
		for i, v := range row {
			if ms, isTime := query.Millis(v); isTime {
				v = crdt.Int(ms)
			}
			var decoded any
			err = cmp.Or(err, json.Unmarshal(v.AppendJSON(nil), &decoded))
			flat[q.Columns[i].Name] = decoded
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, flat)
	}
	return rows, nil
}

// onlyInViews matches a view's options, a lookup, and metadata, which these relations lack.
var onlyInViews = regexp.MustCompile(`VIEW v [^\n]*WITH \(|SYSTEM_TIME|"\$`)

func TestAViewHasTheRowsOfItsQuery(t *testing.T) {
	long.Test(t, "it runs each job of testdata")
	dir := t.TempDir()
	writeRecords(t, dir)
	source := readRecords(t, dir)
	for _, text := range queries(t) {
		if onlyInViews.MatchString(text) {
			continue
		}
		rows, err := rowsOfQuery(t.Context(), source, asQuery(t, fileOf(text)))
		if err != nil || rows == nil {
			t.Errorf("%sgives no rows as a query: %v", text, err)
			continue
		}
		sorted := func(all []map[string]any) []string {
			return slices.Sorted(slices.Values(lists.Map(all, func(row map[string]any) string {
				return fmt.Sprint(lists.Map(slices.Sorted(maps.Keys(rows[0])), func(name string) any { return row[name] }))
			})))
		}
		_, j := mustParse(t, "x.sql", fileOf(text))
		if got, want := sorted(rows), sorted(flatRows(t, j, dir)); !slices.Equal(got, want) {
			t.Errorf("%sgives as a query\n%.300s\nand as a view\n%.300s", text, fmt.Sprint(len(got), got), fmt.Sprint(len(want), want))
		}
	}
}
