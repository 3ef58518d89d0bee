package sqljob

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// project returns the rows of a projection. It costs no stage: later nodes get its expressions in place of its columns.
func (p *planner) project(n *logical.Project) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	values, err := o.withClockValues(lists.Map(n.Items, func(item logical.Item) sql.Expr { return item.Expr }))
	if err != nil {
		return nil, err
	}
	items := make([]sql.Item, len(values))
	for i, item := range n.Items {
		from := logical.ColumnOf(item.Expr)
		renames := from != nil && item.Name.Text != "" && item.Name.Text != from.Name.Text
		items[i] = sql.Item{Expr: o.exprAs(values[i], renames), As: item.Name}
	}
	if n.Extends {
		o.add(lists.Map(n.Items, func(item logical.Item) *logical.Column { return item.Column }), sql.Expressions(items))
		return o, nil
	}
	o.rows.items = items
	if !o.rows.grouped {
		o.rows.Pos = n.Pos
	}
	return p.operandOf(o.rows, n.Columns()), nil
}
