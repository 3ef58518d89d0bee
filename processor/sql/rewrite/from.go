package rewrite

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// from translates what stands after FROM, and adds its relations to the scope.
func (sc *Scope) from(f *sql.From) *sql.From {
	if f == sc.unit.mention {
		return sc.readUnit()
	}
	if (len(sc.Relations) == 0 || !f.Lateral) && sc.needsNoRows(f) {
		f = sc.standAlone(f)
	}
	sc.dialect.BeginFrom(f)
	if f.Join != nil {
		return &sql.From{Name: f.Name, Join: sc.join(f.Join)}
	}
	r := &Relation{name: sc.nameOf(f), declared: f.Name.Text, lookedUp: f.AsOf != nil}
	out := &sql.From{Name: f.Name, Lateral: f.Lateral, Ordinality: f.Ordinality}
	// In Watershed's own SQL, TUMBLE(a, ts, ...) AS t(x, y) names the columns of the windowed rows.
	inputNames, windowedNames := f.Columns, []sql.Name(nil)
	if sc.isNative() && f.Window != nil {
		inputNames, windowedNames = nil, f.Columns
	}
	switch {
	case sc.givesRows(f.Call):
		sc.setFunction(f, r, out)
	case sc.zips(f.Call):
		sc.zip(f, r, out)
	case f.Call != nil:
		sc.tableCall(f, r, out)
	case f.Query != nil:
		outer := sc.Outer
		if f.Lateral {
			outer = sc
		}
		q := sc.renamed(sc.query(f.Query, sc.with, outer), inputNames)
		out.Query = q.Select
		r.Columns = q.Columns
		if !f.Lateral {
			r.Arrival = q.Arrival
			break
		}
		for _, c := range q.Columns { // they may be columns of the other relations, and ON prefers them to those
			c.value = nil
		}
	default:
		r.Input = sc.read(f)
		r.hasUnlisted = r.Input.HasUnlisted
		out = r.Input.ReadBy(f.Name)
		out.Columns = inputNames
		r.Columns = sc.underNames(r.Input.Columns, inputNames)
		if f.AsOf == nil { // a lookup makes no row later
			r.Arrival = r.Input.Arrival
		}
	}
	if sc.isNative() && (r.name != "" || r.opaque) { // names that stay as they are written must still find it
		r.alias = r.name
	} else {
		r.alias = sc.freeAlias(cmp.Or(sc.Spelled(f.As).Text, out.Name.Text, "t"))
	}
	if r.alias != out.Name.Text {
		out.As = sql.NameAt(cmp.Or(f.As, f.Name), r.alias)
	}
	if f.Window != nil {
		out.Window = sc.cut(r, f.Window)
	}
	if windowedNames != nil {
		out.Columns, r.Columns = windowedNames, sc.underNames(r.Columns, windowedNames)
	}
	if f.AsOf != nil && !sc.asWritten {
		out.AsOf = sc.asOf(f.AsOf, r)
	}
	sc.Relations = append(sc.Relations, r)
	return out
}

// nameOf returns the name by which a query knows a relation: its alias, or its own without catalog and database.
func (p *Pass) nameOf(f *sql.From) string {
	name := p.Spelled(f.Name).Text
	if !p.isNative() {
		name = name[strings.LastIndexByte(name, '.')+1:]
	}
	return cmp.Or(p.Spelled(f.As).Text, name)
}

// underNames returns columns of which the first have other names.
func (b *Binder) underNames(columns []*Column, names []sql.Name) []*Column {
	if names == nil {
		return columns
	}
	if b.asWritten && len(names) > len(columns) { // only the planner can count them
		return []*Column{unlistedColumns()}
	}
	checkNames(names, columns)
	columns = slices.Clone(columns)
	for i, name := range names {
		columns[i] = new(*columns[i])
		columns[i].Name = b.Spelled(name).Text
		columns[i].unnamed = nil
	}
	return columns
}

func checkNames(names []sql.Name, columns []*Column) {
	if len(names) > len(columns) {
		panic(sql.TooManyNames(names, len(columns)))
	}
}

// freeAlias returns a name that no relation has, in this query or one around it.
func (sc *Scope) freeAlias(stem string) string {
	taken := map[string]bool{}
	for around := sc; around != nil; around = around.Outer {
		for _, r := range around.Relations {
			taken[r.alias] = true
		}
	}
	name := stem
	for n := 2; taken[name]; n++ {
		name = fmt.Sprint(stem, "_", n)
	}
	return name
}

// read returns the table, the view or the query of WITH that FROM names.
func (sc *Scope) read(f *sql.From) *Input {
	w := sc.withNamed(f.Name)
	if w == nil || f.Schema.Text != "" {
		return sc.dialect.Read(f)
	}
	if _, ok := sc.withNames[w.view]; !ok {
		sc.withNames[w.view] = sc.FreeName(w.view, f.Name.Written)
	}
	if w.input == nil {
		w.input = sc.dialect.AddView(sc.withNames[w.view], sc.view(w.view, w.before))
	}
	return w.input
}

// withNamed returns the query of WITH that has a name, or nil.
func (sc *Scope) withNamed(n sql.Name) *withQuery {
	w := sc.with
	for w != nil && sc.Spelled(w.view.Name).Text != sc.Spelled(n).Text {
		w = w.before
	}
	return w
}

func (sc *Scope) join(j *sql.Join) *sql.Join {
	out := &sql.Join{Pos: j.Pos, Type: j.Type}
	sc.lacksSides = sc.lacksSides || j.Type != "inner"
	first := len(sc.Relations)
	if sc.swaps(j) {
		return sc.joinSwapped(*j)
	}
	out.Left = sc.from(j.Left)
	right := j.Right
	if !attaches(j) && !namesColumns(right.Call) && sc.needsNoRows(right) {
		right = sc.standAlone(right)
	}
	if c := sc.constantsOf(right); c != nil && !j.AsOf {
		out.Right, out.On = sc.joinConstants(j, c, first)
		return out
	}
	second, ofLeft := len(sc.Relations), sc.afterJoins
	out.Right = sc.from(right)
	if (sql.MayLack(j.Type, 0) && ofLeft != nil) || (sql.MayLack(j.Type, 1) && sc.afterJoins != ofLeft) {
		refuse(sc.afterJoins, "the inner join in a view", "a subquery in ON is not supported within this outer join")
	}
	if j.AsOf {
		return sc.asOfJoin(j, out, first)
	}
	out.On = sc.among(sc.Relations[first:]).condition(j.On)
	if j.Type == "inner" && sql.HasPart(out.On, isNode[*sql.Subquery]) {
		out.On = sc.withoutSubqueries(out.On)
	}
	using := j.Using
	if j.Natural {
		using = sharedNames(j, sc.Relations[first:second], sc.Relations[second:])
	}
	if j.Natural && using == nil && j.Type != "inner" {
		refuse(j, "ON", "the sides of this NATURAL JOIN share no column")
	}
	if using == nil {
		return out
	}
	both := new(Relation)
	for _, name := range using {
		left := sc.among(sc.Relations[first:second]).mustFind(sql.Reference(name))
		right := sc.among(sc.Relations[second:]).mustFind(sql.Reference(name))
		left.of.merged = append(left.of.merged, left.Column)
		right.of.merged = append(right.of.merged, right.Column)
		if sc.asWritten { // a side may have the same column twice
			for _, r := range sc.Relations[first:] {
				r.merged = append(r.merged, sc.ColumnsNamed(r.Columns, name)...)
			}
		}
		shared := &Column{Name: left.Name, Type: sc.Engine.Common(left.Type, right.Type), naming: naming{value: left.naming().value}}
		if j.Type == "right" {
			shared.value = right.naming().value
		}
		both.Columns = append(both.Columns, shared)
		out.Using = append(out.Using, sql.NameAt(name, left.Name))
	}
	sc.UseAsKeys(both.Columns...)
	sc.Relations = slices.Insert(sc.Relations, first, both)
	return out
}

// withoutSubqueries returns the rest of an inner join's ON, whose conditions with subqueries it leaves to WHERE.
func (sc *Scope) withoutSubqueries(on sql.Expr) (rest sql.Expr) {
	for _, e := range sql.Conjuncts(on) {
		if sql.HasPart(e, isNode[*sql.Subquery]) {
			sc.afterJoins = sql.And(sc.afterJoins, e)
		} else {
			rest = sql.And(rest, e)
		}
	}
	return rest
}

// attaches reports whether a join can attach constants or a function's rows to each row of its left side, which stores nothing.
func attaches(j *sql.Join) bool {
	return j.Using == nil && !j.Natural && !j.AsOf && !sql.MayLack(j.Type, 0)
}

// namesColumns reports whether a call, which may be nil, has a column among its arguments.
func namesColumns(c *sql.Call) bool {
	return c != nil && sql.HasPart(c, isNode[*sql.Column])
}

// swaps reports whether a join attaches its left side to its right.
func (sc *Scope) swaps(j *sql.Join) bool {
	if j.Type != "inner" || !attaches(j) || j.Right.Call != nil {
		return false
	}
	return sc.givesRows(j.Left.Call) || (sc.needsNoRows(j.Left) && !j.Right.Lateral && !sc.needsNoRows(j.Right))
}

// joinSwapped translates such a join. * keeps its order.
func (sc *Scope) joinSwapped(j sql.Join) *sql.Join {
	first := len(sc.Relations)
	j.Left, j.Right = j.Right, j.Left
	out := sc.join(&j)
	last := len(sc.Relations) - 1
	sc.Relations = slices.Insert(sc.Relations[:last], first, sc.Relations[last])
	return out
}

// sharedNames returns the columns that both sides of a join have, in the order of the left.
func sharedNames(at sql.Node, left, right []*Relation) []sql.Name {
	shown := func(side []*Relation) (names []sql.Name) {
		for _, r := range side {
			r.requireColumns(at)
			for _, c := range r.Columns {
				if !slices.Contains(r.merged, c) {
					names = append(names, sql.NameAt(at, c.Name))
				}
			}
		}
		return names
	}
	onRight := shown(right)
	return lists.Filter(shown(left), func(n sql.Name) bool { return slices.Contains(onRight, n) })
}

// among returns the scope with only some of its relations.
func (sc *Scope) among(relations []*Relation) *Scope {
	narrow := *sc
	narrow.Relations = relations
	return &narrow
}

// asOf translates the time at which a table is looked up. The versions of its rows must go by the same clock.
func (sc *Scope) asOf(e sql.Expr, table *Relation) sql.Expr {
	if len(sc.Relations) == 0 {
		refuse(e, "the table after JOIN", "FOR SYSTEM_TIME has no events before it")
	}
	events := sc
	if sql.IsCall(e, "proctime") {
		events = sc.among(lists.Filter(sc.Relations, func(r *Relation) bool { return r.alias != "" })[:1])
		events.Stamps = true
	}
	if by := events.ColumnOf(e).windowsBy; by != nil && !sc.isNative() {
		sc.Note(e, "the processing time of a window's row by its window_time")
		sc.dialect.LookUp(table, by, true)
		return sql.Reference(sql.NameAt(e, events.relationOf(e).alias), sql.NameAt(e, WindowTime))
	}
	time := sc.dialect.InPlaceOfArrival(events, e)
	sc.dialect.LookUp(table, events.ColumnOf(time), time != e)
	return events.Expr(time).Expr
}

// tableCall translates UNNEST or a table function into out, and gives its relation the columns.
func (sc *Scope) tableCall(f *sql.From, r *Relation, out *sql.From) {
	call, list, columns := sc.dialect.TableCall(sc, f)
	out.Call = call
	add := func(name string, typ transpile.Type) {
		columns = append(columns, Stored(Column{Name: name, Type: typ}))
	}
	switch element := list.Element(); {
	case columns != nil:
	case sc.isNative() && !list.IsMap() && !list.IsArray():
		r.opaque = true
		out.Columns = f.Columns
		return
	case list.IsMap() && sc.isNative():
		add("key", list.Key())
		add("value", element)
	case list.IsMap():
		add("KEY", list.Key())
		add("VALUE", element)
	case len(element.Fields()) > 0:
		r.hasUnlisted = func(n sql.Name) bool { return n.Text == cmp.Or(f.As.Text, "unnest") } // the whole row
		for _, member := range element.Fields() {
			typ, _ := element.Field(member)
			add(sc.Spelled(member).Text, typ)
		}
	default:
		add(cmp.Or(sc.Spelled(f.As).Text, "unnest"), element)
	}
	if f.Ordinality {
		add("ordinality", sc.TypeNamed("int"))
	}
	r.Columns = sc.underNames(columns, f.Columns)
	out.Columns = lists.Map(r.Columns, func(c *Column) sql.Name { return sql.NameAt(f.Call, c.Name) })
}
