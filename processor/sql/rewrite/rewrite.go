// Package rewrite resolves the names in a job's queries, and rewrites the relational forms that the planner lacks into joins, unions,
// groups and rankings. All dialects of SQL use it, Watershed's own included. Its functions panic with an *sql.Error; see Catch.
// The package is pure.
package rewrite

import (
	"cmp"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// Dialect is what differs among the dialects, beside the rules in package transpile: where relations come from, and what a query's
// clauses imply for its sources and sinks. There is one for each job.
type Dialect interface {
	// Read returns the table or the view that FROM names.
	Read(f *sql.From) *Input
	// Written returns the query of a view, or the rows that the file inserts into a table. Both are nil for other relations.
	Written(name sql.Name) (*sql.CreateView, *Constants)
	// AddView makes a plain view of some rows. It may read the views that were added before.
	AddView(name sql.Name, q Rows) *Input

	// Node translates a call, or a name that no relation has. It returns nothing if the dialect has no rule of its own for it.
	Node(sc *Scope, e sql.Expr) transpile.Typed
	// TableCall translates UNNEST or a table function. It returns the type that UNNEST takes apart, or the function's columns.
	TableCall(sc *Scope, f *sql.From) (_ *sql.Call, list transpile.Type, columns []*Column)
	// Window translates windows that go by a column, and returns the columns that they add, window_start first.
	Window(by *Column, w sql.Window) (*sql.Window, []*Column)

	Observer
}

// Observer is told what a job's queries do. It may refuse that.
type Observer interface {
	// BeginQuery is called before a query's clauses are bound.
	BeginQuery(q *sql.Select, isSubquery bool)
	// BeginFrom is called before a relation or a join is bound.
	BeginFrom(f *sql.From)
	// EndSelect is called once a SELECT is bound up to its HAVING. It may change the rows.
	EndSelect(sc *Scope, q *sql.Select, out *Rows)
	// Combine is called for UNION, INTERSECT and EXCEPT.
	Combine(c sql.Compound, left Rows)
	// SkipOrder is called for an ORDER BY without LIMIT, which is left out.
	SkipOrder(sc *Scope, q *sql.Select, out Rows)
	// UseAsTime is called for a column that may bound a join.
	UseAsTime(c *Column)
	// InPlaceOfArrival is called for the time after FOR SYSTEM_TIME. It returns that, or an event time that stands for it.
	InPlaceOfArrival(sc *Scope, e sql.Expr) sql.Expr
	// LookUp is called for a relation with FOR SYSTEM_TIME, and the column that gives the time. replaced says that the query names another.
	LookUp(table *Relation, at *Column, replaced bool)
}

// Indifferent is an Observer that does nothing.
type Indifferent struct{}

// BeginQuery implements Observer.
func (Indifferent) BeginQuery(*sql.Select, bool) {}

// BeginFrom implements Observer.
func (Indifferent) BeginFrom(*sql.From) {}

// EndSelect implements Observer.
func (Indifferent) EndSelect(*Scope, *sql.Select, *Rows) {}

// Combine implements Observer.
func (Indifferent) Combine(sql.Compound, Rows) {}

// SkipOrder implements Observer.
func (Indifferent) SkipOrder(*Scope, *sql.Select, Rows) {}

// UseAsTime implements Observer.
func (Indifferent) UseAsTime(*Column) {}

// InPlaceOfArrival implements Observer.
func (Indifferent) InPlaceOfArrival(_ *Scope, e sql.Expr) sql.Expr { return e }

// LookUp implements Observer.
func (Indifferent) LookUp(*Relation, *Column, bool) {}

// Binder binds the queries of one job.
type Binder struct {
	*Pass
	// Numberings has those that the dialect wants to know the last place of.
	Numberings []*Numbering

	dialect   Dialect
	asWritten bool // see ColumnsOf
	unit      unit
}

// NewBinder returns the binder of one of a file's jobs.
func NewBinder(p *Pass, d Dialect) *Binder { return &Binder{Pass: p, dialect: d} }

// Query returns the rows of a query that can name no other query's columns.
func (b *Binder) Query(q *sql.Select) Rows {
	b.unit.root = cmp.Or(b.unit.root, q)
	return b.query(q, nil, nil)
}

// ColumnsOf returns the columns of a query of Watershed's SQL that needs no rewrite. Package bind gets it as it is written.
// The binder can't translate queries afterwards.
func (b *Binder) ColumnsOf(q *sql.Select) []*Column {
	b.asWritten = true
	return b.Query(q).Columns
}

// View returns the rows of a view, under the names that it declares.
func (b *Binder) View(v *sql.CreateView) Rows {
	b.unit.root = cmp.Or(b.unit.root, v.Select)
	return b.view(v, nil)
}

func (b *Binder) view(v *sql.CreateView, with *withQuery) Rows {
	return b.renamed(b.query(v.Select, with, nil), NamesOf(v.Columns))
}

// Scope returns a scope for expressions outside queries, such as computed columns.
func (b *Binder) Scope(relations ...*Relation) *Scope { return &Scope{Binder: b, Relations: relations} }

// Input is a source or a view, as one job reads it.
type Input struct {
	Name    sql.Name
	Columns []*Column
	Arrival Arrival
	Readers []*sql.From
	// HasUnlisted reports whether a source in Watershed's SQL may have a column that * leaves out, or spells differently. Otherwise it is nil.
	HasUnlisted func(sql.Name) bool
}

// ReadBy returns a mention of the input after FROM.
func (in *Input) ReadBy(at sql.Node) *sql.From {
	f := &sql.From{Name: sql.NameAt(at, in.Name.Text)}
	in.Readers = append(in.Readers, f)
	return f
}
