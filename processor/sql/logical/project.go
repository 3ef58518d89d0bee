package logical

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// Project computes columns of each row.
type Project struct {
	sql.Pos
	Input Node
	Items []Item
	// Extends says that the rows also keep the columns of the Input.
	Extends bool
	// Qualify is the condition of QUALIFY in a query, or nil. It is tested after the window functions, and before the items are computed.
	Qualify sql.Expr
}

// Columns implements Node.
func (p *Project) Columns() []*Column {
	if p.Extends {
		return slices.Concat(p.Input.Columns(), columnsOf(p.Items))
	}
	return columnsOf(p.Items)
}

// Exprs implements Node.
func (p *Project) Exprs() []sql.Expr { return sql.Conjuncts(p.Qualify) }

func (p *Project) inputs() []*Node { return []*Node{&p.Input} }

func (p *Project) sources(note func(*Column, sql.Expr)) {
	for _, item := range p.Items {
		note(item.Column, item.Expr)
	}
}

func (p *Project) derive(d *Deriver) *Properties {
	rows := d.read(p.Input, exprsOf(p.Items)...)
	if !p.Extends {
		return rows.project(p.Items)
	}
	for _, item := range p.Items {
		rows.facts[item.Column] = rows.Fact(item.Expr)
		if c := ColumnOf(item.Expr); c != nil {
			rows.unite(c, item.Column)
		}
	}
	return rows
}

func (p *Project) takesWindows(*Deriver) bool { return !ReadsClock(exprsOf(p.Items)...) }

func (p *Project) describe(*Deriver) string {
	if p.Extends {
		return "Project *, " + formatItems(p.Items)
	}
	return "Project " + formatItems(p.Items) + clause("QUALIFY", p.Qualify)
}
