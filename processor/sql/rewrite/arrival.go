package rewrite

import (
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Arrival returns a relation's column for the timestamp of the latest record that a row is made of. Only its first call adds that column
// to the translation, and no name in a query finds it.
type Arrival func() *Column

// ArrivedAt is the name of that column.
const ArrivedAt = "arrived_at"

// ArrivalOf returns the arrival of the scope's query, or nil if it has none.
func (sc *Scope) ArrivalOf(q Rows) Arrival {
	if q.Distinct || sc.Arriving() == nil {
		return nil
	}
	q.Columns = slices.Clip(q.Columns)
	return sync.OnceValue(func() *Column {
		q.Add(sc.Arrived(q))
		return q.Columns[len(q.Columns)-1]
	})
}

// arrivalOfUnion returns the arrival of UNION ALL, or nil unless both sides have one. Each side adds it as its last column.
func arrivalOfUnion(left, right Arrival) Arrival {
	if left == nil || right == nil {
		return nil
	}
	return sync.OnceValue(func() *Column {
		c := *left()
		others := lists.Filter(right().Origins, func(f any) bool { return !slices.Contains(c.Origins, f) }) // both sides may be one view
		c.Origins = slices.Concat(c.Origins, others)
		return &c
	})
}

// Arriving returns the relations that have an arrival.
func (sc *Scope) Arriving() []*Relation {
	return lists.Filter(sc.Relations, func(r *Relation) bool { return r.Arrival != nil })
}

// Arrived returns the time at which the scope's rows have arrived. Some relation must have one.
func (sc *Scope) Arrived(at sql.Node) (e sql.Expr, c Column) {
	c = Column{Name: ArrivedAt, Type: sc.TypeNamed("timestamptz", 3)}
	for i, r := range sc.Arriving() {
		own := sc.refer(at, mention{Column: r.Arrival(), of: r, in: sc}).Expr
		c.Origins, c.windowsBy = r.Arrival().Origins, r.Arrival().windowsBy
		if i > 0 {
			own = sql.Fill(at, "greatest($1, $2)", e, own)
			c.Origins, c.windowsBy = nil, nil
		}
		e = own
	}
	if sc.Grouped {
		e = sql.Fill(at, "max($1)", e)
		c.Origins, c.windowsBy = nil, sc.WindowsBy
	}
	return e, c
}

// relationOf returns the relation of a name or of PROCTIME(), for which ColumnOf has found a column.
func (sc *Scope) relationOf(e sql.Expr) *Relation {
	if found := sc.mentions(e); found != nil {
		return found[0].of
	}
	return sc.Arriving()[0]
}

// Beside returns the name of the first matching column of the relation that has e, or nil. ColumnOf must find a column for e.
func (sc *Scope) Beside(e sql.Expr, matches func(*Column) bool) sql.Expr {
	r := sc.relationOf(e)
	c, ok := lists.Find(r.Columns, matches)
	switch {
	case !ok:
		return nil
	case r.name == "":
		return sql.Reference(sql.NameAt(e, c.Name))
	}
	return sql.Reference(sql.NameAt(e, r.name), sql.NameAt(e, c.Name))
}
