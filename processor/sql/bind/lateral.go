package bind

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// lateral returns a join whose right side names the columns of its left. where is as for gather.
func (b *binder) lateral(j *sql.Join, where sql.Expr, env environment) *operand {
	if j.Using != nil || sql.MayLack(j.Type, 0) {
		refuse(j, "a comma, CROSS JOIN, or JOIN or LEFT JOIN with ON", "this join with LATERAL or UNNEST is not supported")
	}
	o := b.gather(j.Left, where, env)
	// Its joins are made now, so they get the comparisons of WHERE now. Those are tested again, which changes nothing.
	var early sql.Expr
	if o.parts != nil || o.ranking() != nil {
		early = sql.Conjunction(lists.Filter(sql.Conjuncts(where), func(e sql.Expr) bool {
			return !sql.HasPart(e, func(e sql.Expr) bool {
				return isSubquery(e) || logical.IsClock(e) || (isName(e) && o.names.having(e) == nil)
			})
		}))
	}
	o.where(early)
	o.query = &sql.Select{From: j.Left, Where: early}

	f, on := j.Right, j.On
	if sql.Equal(on, sql.True(j)) {
		on = nil
	}
	r := &relation{names: []string{f.As.Text}, unnamed: f.As.Text == selectedElement}
	switch {
	case f.Query != nil:
		o.lateralQuery(j, on, r)
		return o
	case j.Type == logical.Left && (on != nil || f.Call.Name != "unnest"):
		refuse(j, "LEFT JOIN UNNEST(...) ON TRUE, or an inner join", "this LEFT JOIN is not supported")
	case f.Call.Name == "unnest":
		o.unnest(f, r, j.Type == logical.Left)
	default:
		r.items = o.tableFunction(f)
	}
	r.rename(f.Columns)
	o.add(r)
	o.filter(on)
	return o
}

// add adds a relation whose items are computed from the operand's rows. They become columns, so that an outer join makes them null.
func (o *operand) add(r *relation) {
	more := &logical.Project{Pos: o.node.Place(), Input: o.node, Extends: true}
	for _, items := range [][]sql.Item{r.items, r.hidden} {
		for i, item := range items {
			if !logical.IsColumn(item.Expr) {
				own := o.newItem(item.As, item.Expr)
				more.Items, items[i].Expr = append(more.Items, own), own.At(item.Expr)
			}
		}
	}
	if more.Items != nil {
		o.node = more
	}
	r.node, o.names = o.node, append(o.names, r)
}

// lateralQuery joins a subquery to the rows, as one in an expression is, and adds r with its columns.
func (o *operand) lateralQuery(j *sql.Join, on sql.Expr, r *relation) {
	q := j.Right.Query
	bare := q.From == nil && q.Compound == nil && q.Where == nil && !q.Limited()
	if !bare && !isTotal(q) {
		o.lateralRows(j, on, r)
		return
	}
	if q.Having != nil || q.Limited() || (on != nil && j.Type == logical.Left) {
		refuse(q, "the condition in WHERE or CASE of the query around it", "a LATERAL query of one row that may lack it is not supported")
	}
	values := sql.Expressions(q.Items)
	if !bare {
		values = o.totals(q, q)
	}
	for i, e := range values {
		r.items = append(r.items, sql.Item{Expr: o.scope().record(e), As: sql.Name{Text: nameOf(q.Items[i])}})
	}
	r.rename(j.Right.Columns)
	o.add(r)
	o.filter(on)
}

// lateralRows is lateralQuery for a subquery with any number of rows.
func (o *operand) lateralRows(j *sql.Join, on sql.Expr, r *relation) {
	rows, l := o.subquery(j.Right.Query, j.Right.Query, false)
	r.node, r.items = rows, itemsOf(l, rows.Columns()[len(l.keys):])
	r.rename(j.Right.Columns)
	r.mayLack = j.Type == logical.Left
	l.on = append(l.on, sql.Rewrite(on, func(e sql.Expr) sql.Expr {
		if (namespace{r}).having(e) == nil {
			return nil
		}
		return o.find(e.(*sql.Column), namespace{r}, nil).Expr
	}))
	o.attach(j.Type, rows, l)
	o.names = append(o.names, r)
}
