package rewrite

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file rewrites the rows that depend on no record: a SELECT without FROM, and VALUES or a function that no join attaches to other
// rows. Every row of a job comes from a stage, and a total has a row even if it reads nothing. So such rows are joined to a total of none
// of a source's records.

// unit is that total. It has one row, and no columns that a query could name.
type unit struct {
	root    *sql.Select // the job's query
	mention *sql.From   // stands for it in the trees that are yet to be translated
	input   *Input      // once it is read
}

// isBare reports whether a query is a SELECT without FROM.
func isBare(q *sql.Select) bool { return q.From == nil && q.Compound == nil && q.Values == nil }

// listsRows reports whether a call, which may be nil, is UNNEST or a set-returning function.
func (p *Pass) listsRows(c *sql.Call) bool {
	return c != nil && (c.Name == "unnest" || p.givesRows(c))
}

// mayStandAlone reports whether the scope's query can have such rows. In a subquery they may depend on the outer row.
func (sc *Scope) mayStandAlone() bool {
	return sc.Outer == nil && !sc.asWritten
}

// needsNoRows reports whether a relation has the same rows whatever the records are, provided that none stands before it.
func (sc *Scope) needsNoRows(f *sql.From) bool {
	return sc.mayStandAlone() && (sc.listsRows(f.Call) || sc.constantsOf(f) != nil)
}

// withUnit returns a query without FROM as one that has it. Other queries stay.
func (sc *Scope) withUnit(q *sql.Select) *sql.Select {
	if q.From != nil || !sc.mayStandAlone() {
		return q
	}
	with := *q
	with.From = sc.mentionUnit(q)
	if q.Values != nil {
		rows := &sql.From{Name: sql.Name{Pos: q.Pos}, Query: &sql.Select{Pos: q.Pos, Values: q.Values}}
		with.Values, with.Items, with.From = nil, []sql.Item{{Expr: &sql.Star{Pos: q.Pos}}}, rows
	}
	return &with
}

// standAlone returns a relation that needsNoRows as a subquery of the same name, which any join takes.
func (sc *Scope) standAlone(f *sql.From) *sql.From {
	at := sql.Name{Pos: f.Name.Pos}
	name := cmp.Or(f.As, f.Name)
	if f.Call != nil && name.Text == "" {
		name = sql.NameAt(at, f.Call.Name)
	}
	joined := &sql.From{Name: at, Join: &sql.Join{Pos: at.Pos, Type: "inner", Left: sc.mentionUnit(at), Right: f}}
	all := &sql.Select{Pos: at.Pos, Items: []sql.Item{{Expr: &sql.Star{Pos: at.Pos}}}, From: joined}
	if sc.isNative() && f.Call != nil && f.Call.Name == "unnest" && len(f.Call.Args) == 1 && !f.Ordinality { // * can't list its columns
		names := f.Columns
		if names == nil {
			names = []sql.Name{name}
		}
		all.Items = lists.Map(names, func(n sql.Name) sql.Item { return sql.Item{Expr: sql.Reference(n), As: n} })
	}
	return &sql.From{Name: at, Query: all, As: name}
}

func (b *Binder) mentionUnit(at sql.Node) *sql.From {
	if b.unit.mention == nil {
		b.unit.mention = &sql.From{Name: sql.Name{Pos: at.Place()}}
	}
	return b.unit.mention
}

// readUnit translates the unit's mention, and adds its relation to the scope.
func (sc *Scope) readUnit() *sql.From {
	at := sc.unit.mention.Name
	if sc.unit.input == nil {
		source := sc.firstSource(sc.unit.root, nil)
		if source == nil {
			refuse(at, "a source or a view in the job; `watershed produce` writes rows as records of a topic", "a job that reads no records is not supported")
		}
		none := Rows{Select: &sql.Select{Pos: at.Pos, From: sc.dialect.Read(source).ReadBy(at), Where: sql.Fill(at, "false")}}
		none.Add(sql.Fill(at, "count(*)"), Column{Name: "_none"})
		sc.unit.input = sc.dialect.AddView(sc.FreeName(at, "one_row"), none)
	}
	out := sc.unit.input.ReadBy(at)
	sc.Relations = append(sc.Relations, &Relation{alias: out.Name.Text})
	return out
}

// firstSource returns the first relation with records that a query reads, also within its views and subqueries, or nil.
func (b *Binder) firstSource(q *sql.Select, with *withQuery) (source *sql.From) {
	defer b.Enter(q)()
	b.Count(q, 1)
	for _, v := range q.With {
		with = &withQuery{view: v, before: with}
	}
	if c := q.Compound; c != nil {
		return cmp.Or(b.firstSource(c.Left, with), b.firstSource(c.Right, with))
	}
	for _, f := range q.From.Relations() {
		if source := b.sourceIn(f, with); source != nil {
			return source
		}
	}
	visit := func(e sql.Expr) bool {
		if sub, ok := e.(*sql.Subquery); ok && source == nil {
			source = b.firstSource(sub.Query, with)
		}
		return source == nil
	}
	sql.Walk(q.Where, visit)
	for _, item := range q.Items {
		sql.Walk(item.Expr, visit)
	}
	return source
}

func (b *Binder) sourceIn(f *sql.From, with *withQuery) *sql.From {
	switch w := (&Scope{Binder: b, with: with}).withNamed(f.Name); {
	case f.Call != nil || f.AsOf != nil:
		return nil
	case f.Query != nil:
		return b.firstSource(f.Query, with)
	case w != nil:
		return b.firstSource(w.view.Select, w.before)
	}
	switch view, inserted := b.dialect.Written(f.Name); {
	case view != nil:
		return b.firstSource(view.Select, nil)
	case inserted != nil:
		return nil
	}
	return &sql.From{Schema: f.Schema, Name: f.Name}
}

// selectsConstants reports whether a query is one row of values, each with its name.
func selectsConstants(q *sql.Select) bool {
	isComputed := func(item sql.Item) bool {
		return item.As.Text == "" || sql.HasPart(item.Expr, func(e sql.Expr) bool {
			return isNode[*sql.Subquery](e) || sql.IsSetFunction(e) || sql.IsCall(e, "unnest")
		})
	}
	return isBare(q) && q.Where == nil && q.Having == nil && !isGrouped(q) && !q.SelectsOver() && !slices.ContainsFunc(q.Items, isComputed)
}
