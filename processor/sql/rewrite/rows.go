package rewrite

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

// Rows is a translated query with its columns. It has no *, and no two columns of one name.
type Rows struct {
	*sql.Select
	Columns []*Column
	Arrival Arrival // nil if it has none
}

// Add adds an item, and returns its name.
func (q *Rows) Add(e sql.Expr, c Column) sql.Name {
	if len(q.Columns) == MaxColumns {
		panic(sql.Errorf(e, sql.TooComplex, "", "more than %d columns", MaxColumns))
	}
	c.Name = UnusedName(c.Name, q.Columns)
	item := sql.Item{Expr: e}
	if ref, ok := e.(*sql.Column); !ok || ref.Path[len(ref.Path)-1].Text != c.Name {
		item.As = sql.NameAt(e, c.Name)
	}
	q.Items = append(q.Items, item)
	q.Columns = append(q.Columns, &c)
	return sql.NameAt(e, c.Name)
}

// UnusedName returns a name that none of some columns has. One that is taken gets a number, as in Flink.
func UnusedName(stem string, columns []*Column) string {
	alike := map[string]bool{}
	for _, c := range columns {
		if strings.HasPrefix(c.Name, stem) {
			alike[c.Name] = true
		}
	}
	name := stem
	for n := 0; alike[name]; n++ {
		name = stem + strconv.Itoa(n)
	}
	return name
}

// WithoutItems returns a copy of a query that selects nothing yet.
func (q Rows) WithoutItems() Rows {
	empty := *q.Select
	empty.Items = nil
	return Rows{Select: &empty}
}

// Selecting returns a query of some of the columns of q.
func (q Rows) Selecting(columns []*Column) Rows {
	outer := Rows{Select: sql.AllOf(q.Select)}.WithoutItems()
	for _, c := range columns {
		outer.Add(sql.Reference(sql.NameAt(q, c.Name)), *c)
	}
	return outer
}

// Plain returns the same rows as a query whose items can change without changing which rows there are.
func (q Rows) Plain() Rows {
	if q.Compound != nil || q.Distinct || q.OrderBy != nil || q.Match != nil {
		return q.Selecting(q.Columns)
	}
	return q
}

// FirstOfEach returns the first row of each key. The query is plain, and the expressions are like its items.
func (q Rows) FirstOfEach(key []sql.Expr, order []sql.Order) Rows {
	shown := q.Columns
	over := &sql.Over{Pos: q.Pos, PartitionBy: key, OrderBy: order}
	place := q.Add(&sql.Call{Pos: q.Pos, Name: "row_number", Over: over}, Column{Name: "place"})
	first := q.Selecting(shown)
	first.Where = sql.Fill(q, "$1 = 1", sql.Reference(place))
	first.markOrdered()
	return first
}

// markOrdered notes that the rows have passed a ranking or a window function.
func (q Rows) markOrdered() {
	for _, c := range q.Columns {
		c.Ordered = true
	}
}

// renamed returns rows whose first columns have other names.
func (b *Binder) renamed(q Rows, names []sql.Name) Rows {
	if len(names) == 0 {
		return q
	}
	if b.asWritten {
		q.Columns = b.underNames(q.Columns, names)
		return q
	}
	checkNames(names, q.Columns)
	q = q.Plain()
	out := q.WithoutItems()
	for i, item := range q.Items {
		c := *q.Columns[i]
		if i < len(names) {
			c.Name = b.Spelled(names[i]).Text
		}
		out.Add(item.Expr, c)
	}
	return out
}

// Combined returns the rows of two queries with the operator of c between them.
func (b *Binder) Combined(c sql.Compound, left, right Rows) Rows {
	if len(left.Columns) != len(right.Columns) {
		if b.asWritten { // only the planner can count them
			return left
		}
		panic(sql.UnequalSides(right, c.Op, len(left.Columns), len(right.Columns)))
	}
	RefuseUnlimited(slices.Concat(left.Columns, right.Columns)...)
	b.dialect.Combine(c, left)
	c.Left = left.Select
	c.Right = right.Select
	out := Rows{Select: &sql.Select{Pos: left.Pos, Compound: &c}}
	for i, a := range left.Columns {
		other := right.Columns[i]
		b.Count(c, len(a.Origins)+len(other.Origins))
		out.Columns = append(out.Columns, &Column{Name: a.Name, Type: b.Engine.Common(a.Type, other.Type), Origins: slices.Concat(a.Origins, other.Origins),
			Ordered: a.Ordered || other.Ordered, naming: a.naming})
	}
	if c.Op != "UNION" || !c.All {
		b.UseAsKeys(out.Columns...)
	} else {
		out.Arrival = arrivalOfUnion(left.Arrival, right.Arrival)
	}
	return out
}
