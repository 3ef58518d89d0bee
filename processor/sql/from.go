package sql

import (
	"slices"
	"strings"
)

var windows = setOf("tumble hop cumulate session")

// with reads the views before a SELECT.
func (p *parser) with() []*CreateView {
	if !p.take("with") {
		return nil
	}
	if p.reading {
		p.take("recursive")
		return list(p, p.namedQuery)
	}
	if p.sees("recursive") {
		refuse(p.next(), "RECURSIVE", "queries that each read a source, or a query before them")
	}
	return list(p, p.namedQuery)
}

func (p *parser) subquery() *Select {
	p.expect("(")
	q := p.nested(func() Expr { return p.query() })
	p.expect(")")
	return q.(*Select)
}

// seesSubquery reports whether a query in parentheses comes next. In ((SELECT ...) x JOIN y ON ...) and ((SELECT ...) + 1) only the inner
// parentheses hold one.
func (p *parser) seesSubquery() bool {
	opened := 0
	for opened <= maxDepth && p.peek(opened).is("(") {
		opened++
	}
	if opened == 0 || !p.beginsQuery(opened) {
		return false
	}
	depth := opened
	for i := opened; opened > 1 && p.peek(i).kind != end; i++ {
		if p.peek(i).is("(") {
			depth++
		} else if p.peek(i).is(")") {
			depth--
		}
		if depth < opened {
			opened = depth
			if !slices.ContainsFunc(afterQuery, p.peek(i+1).is) {
				return false
			}
		}
	}
	return true
}

// afterQuery has what may follow a query in parentheses within a larger query.
var afterQuery = strings.Fields(") union intersect except order limit offset fetch")

func (p *parser) from() *From {
	f := new(From)
	switch {
	case p.seesFunction():
		p.tableFunction(f)
	case p.seesLateral():
		p.lateral(f)
	case p.sees("(") && !p.seesSubquery():
		p.expect("(")
		p.nested(func() Expr {
			f = p.joins()
			return nil
		})
		p.expect(")")
		return f
	case p.take("table", "("):
		p.window(f)
		p.expect(")")
	case p.peek(1).is("(") && !p.sees("("):
		p.window(f)
	default:
		p.relation(f)
	}
	p.afterRelation(f)
	if p.sees("match_recognize", "(") && f.Call == nil && f.AsOf == nil && !f.Lateral {
		f = p.matchRecognize(f)
		p.afterRelation(f)
	}
	return f
}

// afterRelation reads a relation's alias, and what may stand around that.
func (p *parser) afterRelation(f *From) {
	p.asOf(f)
	p.refuseForeign(true)
	if !p.seesAsOfJoin() || p.qualifies("asof") {
		f.As = p.alias()
	}
	if f.As.Text != "" && p.sees("(") {
		p.columnsOf(f)
	}
	p.asOf(f)
}

// asOf reads FOR SYSTEM_TIME. Flink has it before the alias, and others after it.
func (p *parser) asOf(f *From) {
	if f.AsOf == nil && p.sees("for", "system_time") {
		p.expect("for", "system_time", "as", "of")
		f.AsOf = p.expr()
	}
}

func (p *parser) relation(f *From) {
	const what = "the name of a source, job or table"
	if p.sees("(") {
		f.Name.Pos = p.next().Pos
		f.Query = p.subquery()
		return
	}
	if p.reading && p.peek(1).is(".") && p.peek(3).is(".") { // any name of a database will do
		p.name("a database")
		p.expect(".")
	}
	if p.script != nil {
		f.Name = p.qualifiedName()
		return
	}
	if !p.reading {
		p.skipPublic()
	}
	f.Name = p.createdName(what)
	if p.take(".") {
		f.Schema, f.Name = f.Name, p.createdName(what)
	}
}

// fromList reads all that follows FROM. A comma binds more loosely than JOIN.
func (p *parser) fromList() *From {
	f := p.joins()
	for p.sees(",") {
		j := &Join{Pos: p.operator().Pos, Type: "inner", Left: f}
		j.Right = p.joins()
		f = &From{Name: Name{Pos: j.Pos}, Join: j}
	}
	return f
}

// joins reads relations with JOIN between them, which group to the left.
func (p *parser) joins() *From {
	f := p.from()
	for p.refuseForeign(false); p.seesAny("join", "inner", "left", "right", "full", "cross", "natural") || p.seesAsOfJoin(); p.refuseForeign(false) {
		j := p.join(f)
		f = &From{Name: Name{Pos: j.Pos}, Join: j}
	}
	return f
}

func (p *parser) join(left *From) *Join {
	asOf, typ := p.asOfJoin()
	t := p.operator()
	j := &Join{Pos: t.Pos, Type: "inner", Left: left}
	switch {
	case asOf != nil:
		j.Type, j.AsOf = typ, true
		p.expect(asOf[1:]...)
	case t.is("natural"):
		return p.natural(j)
	case t.is("cross"):
		p.expect("join")
		j.Right = p.from()
		return j
	case !t.is("join"):
		j.Type = t.text
		p.take("outer")
		p.expect("join")
	}
	j.Right = p.from()
	if p.take("using") {
		j.Using = enclosed(p, func() Name { return p.name("a column") })
	} else {
		p.expect("on")
		j.On = p.expr()
	}
	return j
}

// window reads TUMBLE(TABLE t, DESCRIPTOR(ts), ...) or TUMBLE(t, ts, ...).
func (p *parser) window(f *From) {
	t := p.advance()
	if !windows[t.text] {
		refuse(t, t.String()+" after FROM", "TUMBLE, HOP, CUMULATE, SESSION, UNNEST, or a function of docs/reference/fields.md#unnest")
	}
	w := &Window{Pos: t.Pos, Kind: t.text}
	p.expect("(")
	p.namedArgument("data")
	p.take("table")
	p.relation(f)
	column := func() Name { return p.name("a column") }
	if p.take("partition", "by") {
		w.PartitionBy = p.partition(column)
	}
	p.expect(",")
	p.namedArgument("timecol")
	if p.take("descriptor", "(") {
		p.takeRelation(f)
		w.Time = column()
		p.expect(")")
	} else {
		p.takeRelation(f)
		w.Time = p.name("the column of the event time")
	}
	for p.take(",") {
		if names := windowArguments[w.Kind]; len(w.Args) < len(names) {
			p.namedArgument(names[len(w.Args)])
		}
		w.Args = append(w.Args, p.expr())
	}
	p.expect(")")
	f.Window = w
}

// partition reads the columns of PARTITION BY. Without parentheses, only DESCRIPTOR tells where they end.
func (p *parser) partition(column func() Name) []Name {
	if p.sees("(") {
		return enclosed(p, column)
	}
	names := []Name{column()}
	for p.peek(1).isName() && p.peek(2).is(",") && p.peek(3).isName() && !p.peek(3).is("interval") && p.take(",") {
		names = append(names, column())
	}
	return names
}

// namedQuery reads an entry of WITH.
func (p *parser) namedQuery() *CreateView {
	v := &CreateView{Pos: p.next().Pos, Name: p.createdName("the name of a query")}
	v.Columns = p.namedColumns()
	p.expect("as")
	_ = p.take("materialized") || p.take("not", "materialized")
	v.Select = p.subquery()
	return v
}

// namedColumns reads the list after the name of a query, if there is one.
func (p *parser) namedColumns() []ColumnDef {
	if !p.sees("(") {
		return nil
	}
	return enclosed(p, func() ColumnDef { return ColumnDef{Name: p.label("the name of a column")} })
}

// natural reads what follows NATURAL.
func (p *parser) natural(j *Join) *Join {
	j.Natural = true
	if p.seesAny("inner", "left", "right", "full") {
		j.Type = p.advance().text
		p.take("outer")
	}
	p.expect("join")
	j.Right = p.from()
	return j
}
