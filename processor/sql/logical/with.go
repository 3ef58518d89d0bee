package logical

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// With has the rows of its Input, whose Views may read some queries. It says where those are defined: one that names the columns of an
// outer query has other rows in each run of this node. A job has no such queries, and so needs no With.
type With struct {
	sql.Pos
	Names   []sql.Name
	Queries []Node // one for each name
	Input   Node
}

// Columns implements Node.
func (w *With) Columns() []*Column { return w.Input.Columns() }

// Exprs implements Node.
func (w *With) Exprs() []sql.Expr { return nil }

func (w *With) inputs() (inputs []*Node) {
	for i := range w.Queries {
		inputs = append(inputs, &w.Queries[i])
	}
	return append(inputs, &w.Input)
}

func (w *With) sources(func(*Column, sql.Expr)) {}
func (w *With) derive(d *Deriver) *Properties   { return d.read(w.Input) }

func (w *With) describe(*Deriver) string {
	return "With " + strings.Join(lists.Map(w.Names, func(n sql.Name) string { return n.Text }), ", ")
}

// Recursion has the rows of First, and then those of Next, round after round until one has none.
type Recursion struct {
	sql.Pos
	Name        sql.Name
	All         bool // otherwise a row that has come before is dropped
	First, Next Node
	// Last is what the Views of that name read within Next.
	Last *LastRound
}

// Columns implements Node.
func (r *Recursion) Columns() []*Column { return r.Last.Own }

// Exprs implements Node.
func (r *Recursion) Exprs() []sql.Expr { return nil }

func (r *Recursion) inputs() []*Node                 { return []*Node{&r.First, &r.Next} }
func (r *Recursion) sources(func(*Column, sql.Expr)) {}
func (r *Recursion) derive(*Deriver) *Properties     { return unknown() }

func (r *Recursion) describe(*Deriver) string {
	if r.All {
		return "Recursive union all AS " + names(r.Columns())
	}
	return "Recursive union AS " + names(r.Columns())
}

// LastRound has the rows that a Recursion has made in the round before.
type LastRound struct {
	sql.Pos
	Own []*Column
}

// Columns implements Node.
func (l *LastRound) Columns() []*Column { return l.Own }

// Exprs implements Node.
func (l *LastRound) Exprs() []sql.Expr { return nil }

func (l *LastRound) inputs() []*Node                 { return nil }
func (l *LastRound) sources(func(*Column, sql.Expr)) {}
func (l *LastRound) derive(*Deriver) *Properties     { return unknown() }
func (l *LastRound) describe(*Deriver) string        { return "Last round" }
