package dialect

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
)

// from translates what stands after FROM, and adds its relations to the scope.
func (sc *scope) from(f *sql.From) *sql.From {
	if f.Join != nil {
		return &sql.From{Name: f.Name, Join: sc.join(f.Join)}
	}
	r := &relation{name: cmp.Or(sc.spelled(f.As).Text, lastPart(sc.spelled(f.Name).Text))}
	out := &sql.From{Name: f.Name, Lateral: f.Lateral, Ordinality: f.Ordinality}
	switch {
	case f.Call != nil:
		out.Call, r.columns = sc.tableCall(f)
		out.Columns = lists.Map(r.columns, func(c *column) sql.Name { return named(f.Call, c.name) })
	case f.Query != nil:
		outer := sc.outer
		if f.Lateral {
			outer = sc
		}
		q := sc.renamed(sc.query(f.Query, sc.with, outer), f.Columns)
		out.Query = q.Select
		r.columns = q.columns
		if !f.Lateral {
			r.arrival = q.arrival
		}
	case f.Columns != nil:
		refuse(f.Columns[0], "AS after each column of a SELECT", "other names for a table's columns are not supported")
	default:
		sc.checkHints(f)
		in := sc.read(f.Name)
		if f.AsOf != nil {
			in = sc.versionsOf(in)
		}
		out = in.readBy(f.Name)
		r.columns = in.columns
		r.source = in.source
		if f.AsOf == nil { // a lookup makes no row later
			r.arrival = in.arrival
			r.input = in
		}
	}
	r.native = sc.freeAlias(cmp.Or(sc.spelled(f.As).Text, out.Name.Text, "t"))
	if r.native != out.Name.Text {
		out.As = named(cmp.Or(f.As, f.Name), r.native)
	}
	if f.Window != nil {
		out.Window = sc.cut(r, f.Window)
	}
	if f.AsOf != nil {
		out.AsOf = sc.asOf(f.AsOf, r)
	}
	sc.relations = append(sc.relations, r)
	return out
}

// freeAlias returns a name that no relation has, in this query or one around it.
func (sc *scope) freeAlias(stem string) string {
	taken := map[string]bool{}
	for around := sc; around != nil; around = around.outer {
		for _, r := range around.relations {
			taken[r.native] = true
		}
	}
	name := stem
	for n := 2; taken[name]; n++ {
		name = fmt.Sprint(stem, "_", n)
	}
	return name
}

// read returns the table, the view or the query of WITH that has a name.
func (sc *scope) read(n sql.Name) *input {
	if w := sc.withNamed(n); w != nil {
		if _, ok := sc.withNames[w.view]; !ok {
			sc.withNames[w.view] = sc.freeName(w.view, n.Written)
		}
		if w.input == nil {
			w.input = sc.addView(sc.withNames[w.view], sc.viewRows(w.view, w.before))
		}
		return w.input
	}
	return sc.inputOf(sc.find(n), sc.hints[n.Pos])
}

// withNamed returns the query of WITH that has a name, or nil.
func (sc *scope) withNamed(n sql.Name) *withQuery {
	w := sc.with
	for w != nil && sc.spelled(w.view.Name).Text != sc.spelled(n).Text {
		w = w.before
	}
	return w
}

func (sc *scope) join(j *sql.Join) *sql.Join {
	out := &sql.Join{Pos: j.Pos, Type: j.Type}
	sc.noteJoin(j)
	first := len(sc.relations)
	out.Left = sc.from(j.Left)
	if c := sc.constantsOf(j.Right); c != nil {
		out.Right, out.On = sc.joinConstants(j, c, first)
		return out
	}
	second := len(sc.relations)
	out.Right = sc.from(j.Right)
	out.On = sc.among(sc.relations[first:]).condition(j.On)
	using := j.Using
	if j.Natural {
		using = sharedNames(j, sc.relations[first:second], sc.relations[second:])
	}
	if j.Natural && using == nil && j.Type != "inner" {
		refuse(j, "ON", "the sides of this NATURAL JOIN share no column")
	}
	if using == nil {
		return out
	}
	both := new(relation)
	for _, name := range using {
		left := sc.among(sc.relations[first:second]).mustFind(reference(name))
		right := sc.among(sc.relations[second:]).mustFind(reference(name))
		left.of.merged = append(left.of.merged, left.column)
		right.of.merged = append(right.of.merged, right.column)
		both.columns = append(both.columns, &column{name: left.name, typ: sc.Engine.Common(left.typ, right.typ)})
		out.Using = append(out.Using, named(name, left.name))
	}
	sc.useAsKey(both.columns...)
	sc.relations = slices.Insert(sc.relations, first, both)
	return out
}

// sharedNames returns the columns that both sides of a join have, in the order of the left.
func sharedNames(at sql.Node, left, right []*relation) []sql.Name {
	shown := func(side []*relation) (names []sql.Name) {
		for _, r := range side {
			for _, c := range r.columns {
				if !slices.Contains(r.merged, c) {
					names = append(names, named(at, c.name))
				}
			}
		}
		return names
	}
	onRight := shown(right)
	return lists.Filter(shown(left), func(n sql.Name) bool { return slices.Contains(onRight, n) })
}

// among returns the scope with only some of its relations.
func (sc *scope) among(relations []*relation) *scope {
	narrow := *sc
	narrow.relations = relations
	return &narrow
}

// asOf translates the time at which a table is looked up. The versions of its rows must go by the same clock.
func (sc *scope) asOf(e sql.Expr, table *relation) sql.Expr {
	if len(sc.relations) == 0 {
		refuse(e, "the table after JOIN", "FOR SYSTEM_TIME has no events before it")
	}
	events := sc
	if isCall(e, "proctime") {
		events = sc.among(lists.Filter(sc.relations, func(r *relation) bool { return r.native != "" })[:1])
		events.stamps = true
	}
	at := events.columnOf(e)
	sc.useAsTime(at)
	for _, s := range sc.sourcesOf(table) {
		s.lookedUp = true
		s.byArrival = s.byArrival || at.isArrival()
		s.byWatermark = s.byWatermark || !at.isArrival()
	}
	return events.expr(e).Expr
}

// tableCall translates UNNEST or a table function, and returns its columns.
func (sc *scope) tableCall(f *sql.From) (_ *sql.Call, columns []*column) {
	add := func(name string, typ meaning.Type) { columns = append(columns, &column{name: name, typ: typ}) }
	call := *f.Call
	if own := sc.functions[call.Name]; own != nil && own.Body == nil {
		call = *sc.ownCall(own, f.Call).Expr.(*sql.Call)
		for _, def := range own.Table {
			add(def.Name.Text, sc.Engine.TypeOf(def.Type))
		}
	} else {
		if call.Name != "unnest" || len(call.Args) != 1 {
			refuse(f.Call, "UNNEST of one array or map, or a function that the script creates", "%s after FROM is not supported", strict.Shorten(call.Name))
		}
		x := sc.unnested(call.Args[0])
		call.Args = []sql.Expr{x.Expr}
		switch {
		case x.Type.IsMap():
			add("KEY", x.Type.Key())
			add("VALUE", x.Type.Element())
		case len(x.Type.Element().Fields()) > 0:
			if sc.isFlink() && !f.Ordinality { // it skips a row that is null
				call.Args[0] = sql.Fill(f.Call, "array_compact($1)", x.Expr)
			}
			for _, member := range x.Type.Element().Fields() {
				typ, _ := x.Type.Element().Field(member)
				add(sc.spelled(member).Text, typ)
			}
		default:
			add(cmp.Or(sc.spelled(f.As).Text, "unnest"), x.Type.Element())
		}
	}
	if f.Ordinality {
		add("ordinality", sc.typeNamed("int"))
	}
	if len(f.Columns) > len(columns) {
		refuse(f.Columns[0], "as many in both", "%d names for %d columns", len(f.Columns), len(columns))
	}
	for i, name := range f.Columns {
		columns[i].name = sc.spelled(name).Text
	}
	return &call, columns
}
