package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

type relations []Relation

func (r relations) Relations(context.Context) ([]Relation, error) { return r, nil }

var (
	moneyType = sqltype.Type{Kind: sqltype.Decimal, Scale: 2}

	nine    = time.Date(2026, 3, 5, 9, 0, 0, 0, time.UTC)
	session = Session{User: "ada", Database: "watershed", Version: "PostgreSQL 16.0", Now: nine.Add(150 * time.Minute),
		Settings: map[string]string{"server_version_num": "160000"}}
)

func hour(n int) crdt.Value { return Time(nine.Add(time.Duration(n) * time.Hour).UnixMilli()) }

// holding returns a relation that gives only the rows within a scan's bounds, and counts them in read, which may be nil.
func holding(name string, columns []Column, rows [][]crdt.Value, read *int) Relation {
	return Relation{Name: name, Columns: columns, Scan: func(_ context.Context, s Scan) error {
		for _, row := range rows {
			if !within(row, s.Bounds) {
				continue
			}
			if read != nil {
				*read++
			}
			if err := s.Row(row); err != nil {
				return err
			}
		}
		return nil
	}}
}

func within(row []crdt.Value, bounds []Bound) bool {
	for i, b := range bounds {
		v := row[i]
		if b.Values != nil && !slices.ContainsFunc(b.Values, func(o crdt.Value) bool { return equal(v, o) }) ||
			(!b.Low.IsNull() || !b.High.IsNull()) && !b.encloses(v) {
			return false
		}
	}
	return true
}

var salesColumns = []Column{{"window_start", timeType}, {"country", textType}, {"shopId", intType}, {"total", moneyType}, {"share", floatType}, {"complete", boolType}}

// sales returns a job of five rows and a pipe.
func sales(read *int) relations {
	row := func(h int, country crdt.Value, shop, cents int64, share float64) []crdt.Value {
		return []crdt.Value{hour(h), country, crdt.Int(shop), crdt.DecimalOf(cents, 2), crdt.Float(share), crdt.Bool(h < 2)}
	}
	ch, de := crdt.Text("CH"), crdt.Text("DE")
	return relations{
		holding("best-countries", salesColumns, [][]crdt.Value{
			row(0, ch, 1, 10, 0.5), row(0, de, 2, 20, 0.25), row(1, ch, 1, 1000, 1), row(1, crdt.Null(), 3, 5, 0), row(2, de, 4, 250, 0.125),
		}, read),
		{Name: "clean", NoRows: "clean is a pipe"},
	}
}

// counting returns a relation `numbers` of n rows, with the columns n and label. made counts the rows that it has made.
func counting(n int64, label string, made *int64) relations {
	return relations{{Name: "numbers", Columns: []Column{{"n", intType}, {"label", textType}}, Scan: func(_ context.Context, s Scan) error {
		row := []crdt.Value{{}, crdt.Text(label)}
		for *made = 0; *made < n; {
			row[0] = crdt.Int(*made)
			*made++
			if err := s.Row(row); err != nil {
				return err
			}
		}
		return nil
	}}}
}

func prepare(source Source, text string, params ...sqltype.Type) (*Query, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	return Prepare(context.Background(), source, statements[0].(*sql.Select), params)
}

func mustPrepare(t testing.TB, source Source, text string) *Query {
	t.Helper()
	q, err := prepare(source, text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return q
}

func all(q *Query, args ...crdt.Value) (rows [][]crdt.Value, err error) {
	for row, err := range q.Rows(context.Background(), session, args) {
		if err != nil {
			return rows, err
		}
		rows = append(rows, slices.Clone(row))
	}
	return rows, nil
}

// answer returns the rows of a query with commas between values and semicolons between rows, or the code and the text of its error.
func answer(source Source, text string, args ...crdt.Value) string {
	q, err := prepare(source, text)
	var rows [][]crdt.Value
	if err == nil {
		rows, err = all(q, args...)
	}
	if e, ok := errors.AsType[*sql.Error](err); ok {
		return fmt.Sprintf("%s %v", e.Code, e)
	}
	if err != nil {
		return err.Error()
	}
	return strings.Join(lists.Map(rows, func(row []crdt.Value) string { return strings.Join(lists.Map(row, plain), ",") }), "; ")
}

func plain(v crdt.Value) string {
	if v.Kind() == crdt.KindText {
		return v.Text()
	}
	return string(v.AppendJSON(nil))
}
