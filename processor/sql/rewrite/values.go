package rewrite

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// Rows that a file writes out are in no log, so they are joined to rows that are; see also alone.go. Each of those lists the numbers of its
// partners, and UNNEST takes that list apart. Nothing is stored.

// Constants are such rows.
type Constants struct {
	Names []sql.Name
	Rows  [][]sql.Expr
}

// RefuseValues refuses rows that are written out where no join takes them.
func RefuseValues(at sql.Node) {
	refuse(at, "them on the right of JOIN or LEFT JOIN with ON; or as records of a topic, which `watershed produce` writes", "VALUES are not supported here")
}

// constantsOf returns the rows of a relation if they are written out, and else nil.
func (sc *Scope) constantsOf(f *sql.From) (c *Constants) {
	if f == nil || f.Join != nil || f.Call != nil || f.Window != nil || f == sc.unit.mention || sc.asWritten {
		return nil
	}
	defer sc.Enter(f.Name)()
	if f.Query != nil && f.Lateral && f.Query.Values == nil && !selectsAll(f.Query) { // the planner folds LATERAL (SELECT a + b)
		return nil
	}
	if f.Query != nil {
		c = sc.constantsIn(&sql.CreateView{Select: f.Query}, sc.with)
	} else if w := sc.withNamed(f.Name); w != nil {
		c = sc.constantsIn(w.view, w.before)
	} else if view, inserted := sc.dialect.Written(f.Name); view != nil {
		c = sc.constantsIn(view, nil)
	} else {
		c = inserted
	}
	if c != nil {
		copy(c.Names, f.Columns)
	}
	return c
}

// constantsIn is constantsOf for a view that is VALUES, one row of constants, or SELECT * of those.
func (b *Binder) constantsIn(v *sql.CreateView, with *withQuery) (c *Constants) {
	switch q := v.Select; {
	case q.Limited() || q.With != nil:
	case q.Values != nil:
		c = &Constants{Rows: q.Values}
		for i := range q.Values[0] {
			name := fmt.Sprint("column", i+1)
			if b.Engine == transpile.Flink {
				name = fmt.Sprint("EXPR$", i)
			}
			c.Names = append(c.Names, sql.NameAt(q, name))
		}
	case selectsConstants(q):
		row := lists.Map(q.Items, func(item sql.Item) sql.Expr { return item.Expr })
		c = &Constants{Rows: [][]sql.Expr{row}, Names: lists.Map(q.Items, func(item sql.Item) sql.Name { return item.As })}
	case selectsAll(q):
		c = (&Scope{Binder: b, with: with}).constantsOf(q.From)
	}
	if c != nil {
		copy(c.Names, NamesOf(v.Columns))
	}
	return c
}

func selectsAll(q *sql.Select) bool {
	groups := q.Distinct || q.DistinctOn != nil || q.GroupBy != nil || q.Sets != nil
	return len(q.Items) == 1 && sql.Equal(q.Items[0].Expr, &sql.Star{}) && !groups && cmp.Or(q.Where, q.Having, q.Qualify) == nil
}

// NamesOf returns the names of some columns.
func NamesOf(defs []sql.ColumnDef) []sql.Name {
	return lists.Map(defs, func(def sql.ColumnDef) sql.Name { return def.Name })
}

// joinConstants translates the right side and the condition of a join with constants. Its left side has the relations from first on.
func (sc *Scope) joinConstants(j *sql.Join, c *Constants, first int) (right *sql.From, on sql.Expr) {
	if !attaches(j) {
		RefuseValues(j)
	}
	r := &Relation{name: sc.nameOf(j.Right)}
	r.alias = sc.freeAlias(cmp.Or(r.name, "t"))
	arrays := map[*Column]*sql.Call{}
	visible := &Scope{Binder: sc.Binder}
	if j.Right.Lateral {
		visible = sc.among(slices.Clone(sc.Relations))
	}
	for i, name := range c.Names {
		own := &Column{Name: sc.Spelled(name).Text}
		own.Translate = func() {
			all := visible.arrayOf(lists.Map(c.Rows, func(row []sql.Expr) sql.Expr { return row[i] }))
			arrays[own] = all.Expr.(*sql.Call)
			own.Type = all.Type.Element()
		}
		r.Columns = append(r.Columns, own)
	}
	sc.Relations = append(sc.Relations, r)

	partners := &sql.Call{Pos: j.Pos, Name: "array"}
	for i := range c.Rows {
		number := sql.Fill(j, strconv.Itoa(i+1))
		if j.On != nil {
			r.Constant = func(of *Column) sql.Expr { return arrays[of].Args[i] }
			number = sql.Fill(j, "CASE WHEN $1 THEN $2 END", sc.among(sc.Relations[first:]).Expr(j.On).Expr, number)
		}
		partners.Args = append(partners.Args, number)
	}
	right = &sql.From{Name: sql.Name{Pos: j.Pos}, As: sql.NameAt(j, r.alias), Lateral: true, Columns: []sql.Name{sql.NameAt(j, "_number")}}
	right.Call = &sql.Call{Pos: j.Pos, Name: "unnest", Args: []sql.Expr{sql.Fill(j, "array_compact($1)", partners)}}
	r.Constant = func(of *Column) sql.Expr {
		return &sql.Index{Pos: j.Pos, X: arrays[of], At: sql.Reference(right.As, right.Columns[0])}
	}
	return right, sql.Fill(j, "true")
}

// arrayOf translates the values of a column, which get their common type.
func (sc *Scope) arrayOf(values []sql.Expr) transpile.Typed {
	all := &sql.Call{Pos: values[0].Place(), Name: "array", Args: values}
	x := sc.Translate(all, all)
	sc.measure(x.Expr)
	return x
}
