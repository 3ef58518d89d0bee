package sql

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// Uses has what a statement names and does not declare itself.
type Uses struct {
	Relations []*From // without the entries of its WITH
	Calls     []*Call // built-in functions too
}

// UsesOf returns what a statement reads, writes and calls.
func UsesOf(s Statement) (u Uses) {
	switch s := s.(type) {
	case *CreateSource:
		u.columns(s.Columns)
	case *CreateView:
		u.query(s.Select, nil)
	case *CreateSink:
		u.name(s.From)
		u.query(s.Select, nil)
	case *CreateFunction:
		u.expr(s.Body, nil)
	case *Select:
		u.query(s, nil)
	case *Insert:
		u.name(s.Into)
		u.query(s.Select, nil)
	case *Connected:
		u.columns(s.Columns)
		u.name(s.Into)
		u.query(s.Select, nil)
		if s.Like != nil {
			u.name(s.Like.Table)
		}
	}
	return u
}

func (u *Uses) name(n Name) {
	if n.Text != "" {
		u.Relations = append(u.Relations, &From{Name: n})
	}
}

func (u *Uses) columns(defs []ColumnDef) {
	for _, def := range defs {
		u.expr(def.As, nil)
	}
}

// query adds what a query uses. with has the names of the entries of WITH around it.
func (u *Uses) query(q *Select, with []string) {
	if q == nil {
		return
	}
	for _, v := range q.With {
		u.query(v.Select, with)
		with = append(slices.Clip(with), v.Name.Text)
	}
	if q.Compound != nil {
		u.query(q.Compound.Left, with)
		u.query(q.Compound.Right, with)
	}
	u.from(q.From, with)
	items := lists.Map(q.Items, func(item Item) Expr { return item.Expr })
	for _, e := range slices.Concat(items, []Expr{q.Where, q.Having, q.Qualify}, q.GroupBy, q.DistinctOn, sortedBy(q.OrderBy), slices.Concat(q.Values...), q.Match.Exprs()) {
		u.expr(e, with)
	}
}

func sortedBy(order []Order) []Expr { return lists.Map(order, func(o Order) Expr { return o.Expr }) }

func (u *Uses) from(f *From, with []string) {
	switch {
	case f == nil:
	case f.Join != nil:
		u.from(f.Join.Left, with)
		u.from(f.Join.Right, with)
		u.expr(f.Join.On, with)
	case f.Query != nil:
		u.query(f.Query, with)
	case f.Call != nil:
		u.expr(f.Call, with)
	case !slices.Contains(with, f.Name.Text):
		u.Relations = append(u.Relations, f)
	}
}

func (u *Uses) expr(e Expr, with []string) {
	Walk(e, func(e Expr) bool {
		switch e := e.(type) {
		case *Subquery:
			u.query(e.Query, with)
		case *Call:
			u.Calls = append(u.Calls, e)
			if e.Over != nil {
				for _, part := range slices.Concat(e.Over.PartitionBy, sortedBy(e.Over.OrderBy)) {
					u.expr(part, with)
				}
			}
		}
		return true
	})
}
