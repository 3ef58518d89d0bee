package logical

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// Unnest gives each row once for each element of a list.
type Unnest struct {
	sql.Pos
	Input   Node
	List    sql.Expr
	Element *Column
}

// Columns implements Node.
func (u *Unnest) Columns() []*Column { return append(slices.Clip(u.Input.Columns()), u.Element) }

// Exprs implements Node.
func (u *Unnest) Exprs() []sql.Expr { return nil }

func (u *Unnest) inputs() []*Node                      { return []*Node{&u.Input} }
func (u *Unnest) sources(note func(*Column, sql.Expr)) { note(u.Element, u.List) }

func (u *Unnest) derive(d *Deriver) *Properties {
	p := d.read(u.Input)
	if p.Window != nil && p.Window.Call.Kind == Session && !p.Ungrouped { // a session has one row
		p.leaveWindows()
		p.keepTimes(none)
		p.Updating = true
	}
	p.explode()
	return p
}

func (u *Unnest) takesWindows(d *Deriver) bool {
	p := d.Of(u.Input)
	return p.explodesInPlace() && !p.readsBounds(u.List)
}

// explodesInPlace reports whether the rows can be taken apart as they are read. Others are stored first.
func (p *Properties) explodesInPlace() bool { return p.Records != nil && !p.Updating && !p.Exploded }

// explode makes the properties those of several rows for each.
func (p *Properties) explode() {
	if !p.explodesInPlace() {
		p.Records = nil
	}
	p.Keys, p.Exploded = nil, true
}

func (u *Unnest) describe(*Deriver) string {
	return "Unnest " + formatItems([]Item{{u.Element, u.List}})
}

// TableFunction gives each record of a source once for each row that a processor's function returns for it.
type TableFunction struct {
	sql.Pos
	Input    Node
	Function *sql.CreateFunction
	Call     *sql.Call
	Gives    []*Column
}

// Columns implements Node.
func (t *TableFunction) Columns() []*Column { return slices.Concat(t.Input.Columns(), t.Gives) }

// Exprs implements Node.
func (t *TableFunction) Exprs() []sql.Expr { return nil }

func (t *TableFunction) inputs() []*Node                 { return []*Node{&t.Input} }
func (t *TableFunction) sources(func(*Column, sql.Expr)) {}
func (t *TableFunction) takesWindows(*Deriver) bool      { return true }

func (t *TableFunction) derive(d *Deriver) *Properties {
	p := d.read(t.Input)
	p.explode()
	return p
}

func (t *TableFunction) describe(*Deriver) string {
	return "Function " + format(t.Call) + " AS " + names(t.Gives)
}
