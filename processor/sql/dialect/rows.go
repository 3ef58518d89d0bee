package dialect

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

// rows is a translated query with its columns. It has no *, and no two columns of one name.
type rows struct {
	*sql.Select
	columns []*column
	arrival arrival // nil if it has none
}

// add adds an item, and returns its name.
func (q *rows) add(e sql.Expr, c column) sql.Name {
	if len(q.columns) == maxColumns {
		refuse(e, "", "more than %d columns", maxColumns)
	}
	c.name = unusedName(c.name, q.columns)
	item := sql.Item{Expr: e}
	if ref, ok := e.(*sql.Column); !ok || ref.Path[len(ref.Path)-1].Text != c.name {
		item.As = named(e, c.name)
	}
	q.Items = append(q.Items, item)
	q.columns = append(q.columns, &c)
	return named(e, c.name)
}

// unusedName returns a name that none of some columns has. One that is taken gets a number, as in Flink.
func unusedName(stem string, columns []*column) string {
	alike := map[string]bool{}
	for _, c := range columns {
		if strings.HasPrefix(c.name, stem) {
			alike[c.name] = true
		}
	}
	name := stem
	for n := 0; alike[name]; n++ {
		name = stem + strconv.Itoa(n)
	}
	return name
}

// withoutItems returns a copy of a query that selects nothing yet.
func (q rows) withoutItems() rows {
	empty := *q.Select
	empty.Items = nil
	return rows{Select: &empty}
}

// selecting returns a query of some of the columns of q.
func (q rows) selecting(columns []*column) rows {
	outer := rows{Select: sql.AllOf(q.Select)}.withoutItems()
	for _, c := range columns {
		outer.add(reference(named(q, c.name)), *c)
	}
	return outer
}

// plain returns the same rows as a query whose items can change without changing which rows there are.
func (q rows) plain() rows {
	if q.Compound != nil || q.Distinct || q.OrderBy != nil {
		return q.selecting(q.columns)
	}
	return q
}

// firstOfEach returns the first row of each key. The query is plain, and the expressions are like its items.
func (q rows) firstOfEach(key []sql.Expr, order []sql.Order) rows {
	shown := q.columns
	over := &sql.Over{Pos: q.Pos, PartitionBy: key, OrderBy: order}
	place := q.add(&sql.Call{Pos: q.Pos, Name: "row_number", Over: over}, column{name: "place"})
	first := q.selecting(shown)
	first.Where = sql.Fill(q, "$1 = 1", reference(place))
	first.markOrdered()
	return first
}

// markOrdered notes that the rows have passed a ranking or a window function.
func (q rows) markOrdered() {
	for _, c := range q.columns {
		c.ordered = true
	}
}

// maxKey is how many parts the key of a stage may have.
const maxKey = 16

// distinctAfter returns the rows of a SELECT DISTINCT, with that in a query of its own. Too many columns for a key go by their digests.
func (q rows) distinctAfter() rows {
	q.Distinct = false
	if len(q.columns) <= maxKey {
		out := q.selecting(q.columns)
		out.Distinct = true
		return out
	}
	out := q.selecting(nil)
	for some := range slices.Chunk(q.columns, maxKey/2) {
		whole := &sql.Call{Pos: q.Pos, Name: "concat"}
		for _, c := range some {
			value := reference(named(q, c.name))
			whole.Args = append(whole.Args, sql.Fill(q, "coalesce(length($1::text)::text || ':' || $1::text, '-')", value))
			out.add(sql.Fill(q, "any_value($1)", value), *c)
		}
		out.GroupBy = append(out.GroupBy, sql.Fill(q, "sha256($1)", whole))
	}
	return out
}

// renamed returns rows whose first columns have other names.
func (s *script) renamed(q rows, names []sql.Name) rows {
	if len(names) == 0 {
		return q
	}
	if len(names) > len(q.columns) {
		refuse(names[0], "as many in both", "%d names for %d columns", len(names), len(q.columns))
	}
	q = q.plain()
	out := q.withoutItems()
	for i, item := range q.Items {
		c := *q.columns[i]
		if i < len(names) {
			c.name = s.spelled(names[i]).Text
		}
		out.add(item.Expr, c)
	}
	return out
}

// combined returns the rows of two queries with the operator of c between them.
func (s *script) combined(c sql.Compound, left, right rows) rows {
	if len(left.columns) != len(right.columns) {
		refuse(right, "as many in each", "the queries of %s have %d and %d columns", c.Op, len(left.columns), len(right.columns))
	}
	refuseUnlimited(slices.Concat(left.columns, right.columns)...)
	if c.Op != "UNION" {
		s.checkRegrouping(c, left.columns)
	}
	c.Left = left.Select
	c.Right = right.Select
	out := rows{Select: &sql.Select{Pos: left.Pos, Compound: &c}}
	for i, a := range left.columns {
		b := right.columns[i]
		s.count(c, len(a.fields)+len(b.fields))
		out.columns = append(out.columns, &column{name: a.name, typ: s.Engine.Common(a.typ, b.typ), fields: slices.Concat(a.fields, b.fields),
			ordered: a.ordered || b.ordered})
	}
	if c.Op != "UNION" || !c.All {
		s.useAsKey(out.columns...)
	} else if s.Edition >= Corrected {
		out.arrival = arrivalOfUnion(left.arrival, right.arrival)
	}
	return out
}
