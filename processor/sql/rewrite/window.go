package rewrite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// The columns that windows add.
const WindowStart, WindowEnd, WindowTime = "window_start", "window_end", "window_time"

// IsBound reports whether a name is that of a column which windows add.
func IsBound(name string) bool { return name == WindowStart || name == WindowEnd || name == WindowTime }

// cut translates a window after FROM, and gives its relation the bounds.
func (sc *Scope) cut(r *Relation, w *sql.Window) *sql.Window {
	alone := &Scope{Binder: sc.Binder, Relations: []*Relation{r}}
	by := alone.mustFind(sql.Reference(w.Time))
	out, added := sc.dialect.Window(by.Column, *w)
	sc.WindowsBy = by.Column
	out.PartitionBy = nil
	for _, n := range w.PartitionBy {
		out.PartitionBy = append(out.PartitionBy, sql.NameAt(n, alone.mustFind(sql.Reference(n)).Name))
	}
	for _, c := range added {
		c.isBound = c.Name != WindowTime
	}
	kept := lists.Filter(r.Columns, func(c *Column) bool { return sc.ColumnsNamed(added, sql.NameAt(w, c.Name)) == nil })
	r.Columns = append(kept, added...)
	return out
}

// groupWindow is TUMBLE, HOP or SESSION in GROUP BY.
type groupWindow struct {
	call        *sql.Call
	bound, time transpile.Type
}

func isGroupWindow(e sql.Expr) bool { return sql.IsCall(e, "tumble", "hop", "session") }

var boundCall = regexp.MustCompile(`^(tumble|hop|session)_(start|end|rowtime|proctime)$`)

// IsClause reports whether a call is part of a query's syntax, and no function: one with OVER, UNNEST, or TUMBLE_START and its like.
func IsClause(c *sql.Call) bool {
	return c.Over != nil || c.Name == "unnest" || boundCall.MatchString(c.Name)
}

// gathered is a subquery of the columns that a query reads of its relations.
type gathered struct{ Rows }

// handOn returns the subquery's column for an expression.
func (g *gathered) handOn(e sql.Expr, c Column) *sql.Column {
	if i := slices.IndexFunc(g.Items, func(item sql.Item) bool { return sql.Equal(item.Expr, e) }); i >= 0 {
		return sql.Reference(sql.NameAt(e, gatheredName), sql.NameAt(e, g.Columns[i].Name))
	}
	if IsBound(c.Name) {
		c.Name = "inner_" + c.Name
	}
	return sql.Reference(sql.NameAt(e, gatheredName), g.Add(e, c))
}

const gatheredName = "records"

// cutByGroupWindow moves the window of a query's GROUP BY, if there is one, after the FROM of its translation.
func (sc *Scope) cutByGroupWindow(q, out *sql.Select) {
	calls := lists.Filter(q.GroupBy, isGroupWindow)
	if calls == nil {
		return
	}
	call := calls[0].(*sql.Call)
	if len(calls) > 1 || len(call.Args) < 2 {
		refuse(call, "one, such as TUMBLE(ts, INTERVAL '1' MINUTE)", "these windows in GROUP BY are not supported")
	}
	hasBounds := slices.ContainsFunc(sc.Relations[0].Columns, func(c *Column) bool { return IsBound(c.Name) })
	if sc.joins || hasBounds {
		sc.gathered = &gathered{Rows{Select: &sql.Select{Pos: q.Pos, From: out.From, Where: out.Where}}}
		out.From = &sql.From{Name: sql.Name{Pos: q.Pos}, Query: sc.gathered.Select, As: sql.NameAt(q, gatheredName)}
		out.Where = nil
	}
	sc.Stamps = true
	e, by := sc.Item(call.Args[0], "")
	name, ok := e.(*sql.Column)
	if !ok {
		refuse(call.Args[0], "a column with a WATERMARK, or PROCTIME()", "the window goes by no time attribute")
	}
	last := name.Path[len(name.Path)-1]
	by.Name = last.Text
	window, bounds := sc.dialect.Window(&by, sql.Window{Pos: call.Pos, Kind: call.Name, Time: last, Args: call.Args[1:]})
	out.From.Window = window
	sc.WindowsBy = &by
	sc.window = &groupWindow{call: call, bound: bounds[0].Type, time: by.Type}
	out.GroupBy = []sql.Expr{sql.Reference(sql.NameAt(call, WindowStart)), sql.Reference(sql.NameAt(call, WindowEnd))}
}

// groupBound translates TUMBLE_START and its like.
func (sc *Scope) groupBound(c *sql.Call) transpile.Typed {
	kind, which, _ := strings.Cut(c.Name, "_")
	w := sc.window
	if w == nil || w.call.Name != kind || len(c.Args) == 0 || !slices.EqualFunc(c.Args[1:], w.call.Args[1:], sql.Equal) {
		refuse(c, "GROUP BY "+strings.ToUpper(kind)+" with the same arguments", "%s has no window", strings.ToUpper(c.Name))
	}
	if which == "start" || which == "end" {
		return transpile.Typed{Expr: sql.Reference(sql.NameAt(c, "window_"+which)), Type: w.bound}
	}
	return transpile.Typed{Expr: sql.Reference(sql.NameAt(c, WindowTime)), Type: w.time}
}
