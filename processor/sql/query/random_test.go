package query

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// writer writes random rows with salesColumns, and random queries over them.
type writer struct{ *rand.Rand }

func newWriter(seed uint64) writer { return writer{rand.New(rand.NewPCG(seed, 0))} }

func (w writer) pick(from ...string) string { return from[w.IntN(len(from))] }

func (w writer) rows(n int) (rows [][]crdt.Value) {
	for range n {
		row := []crdt.Value{hour(w.IntN(5)), crdt.Text(w.pick("CH", "DE", "de", "", "É")), crdt.Int(w.Int64N(7) - 2), crdt.DecimalOf(25*(w.Int64N(12)-3), 2),
			crdt.Float(float64(w.IntN(9)) / 4), crdt.Bool(w.IntN(2) == 0)}
		for i := range row {
			if w.IntN(10) == 0 {
				row[i] = crdt.Null()
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// operands returns something to compare, and a function that writes constants for it.
func (w writer) operands() (string, func() string) {
	number := func() string { return w.pick("0", "1", "2", "-1", "0.25", "1.50", "1.0", "1e0", "1 + 1", "NULL") }
	switch w.IntN(5) {
	case 0:
		return "window_start", func() string {
			return w.pick(`'2026-03-05 10:00:00+00'`, `'2026-03-05T12:00:00+01:00'`, `'2026-03-05 10:00:00.001Z'`, `'2026-03-05'`,
				`timestamptz '2026-03-05 13:00Z' - interval '1 hour'`, "NULL")
		}
	case 1:
		return "extract(epoch FROM window_start)", func() string { return w.pick("1772704800", "1772708400", "1772704800.5", "1e18", "-1e18") }
	case 2:
		return w.pick("country", "s.country", "upper(country)"), func() string { return w.pick(`'CH'`, `'DE'`, `''`, `'D' || 'E'`, `'X'`, "NULL") }
	}
	return w.pick(`"shopId"`, "total", "share", `"shopId" - 1`), number
}

func (w writer) condition(depth int) string {
	x, constant := w.operands()
	op := w.pick("=", "=", "<", "<=", ">", ">=", "<>")
	switch n := w.IntN(6 + 4*min(depth, 1)); n {
	case 0, 1:
		return x + " " + op + " " + constant()
	case 2:
		return constant() + " " + op + " " + x
	case 3:
		return x + w.pick(" IN (", " IN (", " NOT IN (") + constant() + ", " + constant() + ", " + constant() + ")"
	case 4:
		return x + w.pick(" BETWEEN ", " BETWEEN ", " NOT BETWEEN ") + constant() + " AND " + constant()
	case 5:
		return w.pick("complete", "complete = true", x+" IS NULL", `total < "shopId"`, "("+x+" = "+constant()+" OR "+x+" = "+constant()+")")
	}
	return w.pick("(", "(", "(", "NOT (") + w.condition(depth-1) + w.pick(" AND ", " AND ", " OR ") + w.condition(depth-1) + ")"
}

func (w writer) value() string {
	return w.pick("window_start", "country", "s.country", `"shopId"`, "total", "share", "complete", `"shopId" / 2`, "total * 2", "coalesce(country, '?')",
		"length(country)", "total::text", `"shopId"::float8`, "share > 1", "date_trunc('day', window_start)", "CASE WHEN complete THEN total END",
		"floor(extract(epoch from window_start)/7200)*7200", "(1 + \"shopId\")::integer")
}

func (w writer) aggregate() string {
	call := w.pick("count(*)", "count(country)", "count(DISTINCT total)", "sum(total)", `sum("shopId")`, "sum(share)", `avg("shopId")`, "avg(total)",
		"min(window_start)", "max(country)", "min(total)", "bool_and(complete)", "stddev(share)")
	if w.IntN(5) == 0 {
		call += " FILTER (WHERE " + w.condition(0) + ")"
	}
	return call
}

// query orders by all its items in the end, so that it has only one right answer.
func (w writer) query() string {
	var items, groups, order []string
	grouped := w.IntN(2) == 0
	for i := range 1 + w.IntN(3) {
		item, alias := w.value(), fmt.Sprint("x", i)
		if grouped && w.IntN(2) == 0 {
			item = w.aggregate()
		} else {
			groups = append(groups, w.pick(item, strconv.Itoa(i+1)))
		}
		name := w.pick(strconv.Itoa(i+1), item)
		if w.IntN(3) == 0 {
			item, name = item+" AS "+alias, alias
		}
		if len(groups) > 0 && groups[len(groups)-1] == strconv.Itoa(i+1) && name == alias {
			groups[len(groups)-1] = alias
		}
		items, order = append(items, item), append(order, name+w.pick("", " DESC")+w.pick("", "", " NULLS FIRST", " NULLS LAST"))
	}
	head, tail := w.pick("SELECT ", "SELECT ", "SELECT DISTINCT "), w.pick("", " WHERE "+w.condition(2), " WHERE "+w.condition(1))
	if grouped && groups != nil {
		tail += " GROUP BY " + strings.Join(groups, ", ")
	}
	if grouped {
		tail += w.pick("", "", " HAVING count(*) > 2", " HAVING max(total) >= 1.5")
	}
	if head == "SELECT " && w.IntN(3) == 0 {
		order = slices.Insert(order, 0, map[bool]string{true: "sum(s.total)", false: "s.total + 1"}[grouped])
	}
	return head + strings.Join(items, ", ") + " FROM sales s" + tail + " ORDER BY " + strings.Join(order, ", ") +
		w.pick("", "", " LIMIT 1", " LIMIT 7") + w.pick("", "", " OFFSET 2")
}

func TestNarrowingNeverChangesAResult(t *testing.T) {
	const queries, size = 1500, 60
	w, read := newWriter(1), 0
	rows := w.rows(size)
	narrow := holding("sales", salesColumns, rows, &read)
	whole := narrow
	whole.Scan = func(ctx context.Context, s Scan) error {
		return holding("", nil, rows, nil).Scan(ctx, Scan{Row: s.Row})
	}
	narrowed := 0
	for range queries {
		condition := w.condition(2)
		read = 0
		got := answer(relations{narrow}, "SELECT * FROM sales s WHERE "+condition)
		// IS TRUE hides the condition, so that not even an empty bound is found.
		if want := answer(relations{whole}, "SELECT * FROM sales s WHERE ("+condition+") IS TRUE"); got != want || strings.Contains(got, ": ") {
			t.Fatalf("%s\n got %s\nwant %s", condition, got, want)
		}
		if read < size {
			narrowed++
		}
	}
	if narrowed < queries/4 {
		t.Errorf("only %d of %d queries were narrowed", narrowed, queries)
	}
}
