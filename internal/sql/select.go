package sql

func (p *parser) query() *Select {
	s := &Select{Pos: p.next().Pos}
	p.expect("select")
	if p.sees("distinct", "on") {
		refuse(p.next(), "DISTINCT ON", "GROUP BY, with argmax(v, x) or last(x)")
	}
	if !p.take("all") {
		s.Distinct = p.take("distinct")
	}
	s.Items = list(p, p.item)
	if p.take("from") {
		s.From = p.from()
	}
	if p.take("where") {
		s.Where = p.expr()
	}
	if p.take("group") {
		p.expect("by")
		s.GroupBy = list(p, p.group)
	}
	if p.take("having") {
		s.Having = p.expr()
	}
	s.OrderBy = p.orderBy()
	p.limits(s)
	if p.sees("for") {
		refuse(p.next(), "FOR after a query", "no locks: a read changes nothing")
	}
	return s
}

func (p *parser) item() Item {
	if t := p.next(); p.take("*") {
		return Item{Expr: &Star{Pos: t.Pos}}
	}
	if p.peek(1).is(".") && p.peek(2).is("*") {
		of := p.name("a relation")
		p.expect(".", "*")
		return Item{Expr: &Star{of.Pos, of}}
	}
	return Item{p.expr(), p.alias()}
}

// alias reads a name after AS, or one without it that is no keyword.
func (p *parser) alias() Name {
	switch {
	case p.take("as"):
		return p.label("a name after AS")
	case !p.next().isName() || p.seesAny("collate", "similar", "escape", "emit", "match_recognize", "isnull", "notnull"):
		return Name{}
	case p.peek(1).isName(): // two names in a row: the first is rather a misspelt keyword
		p.unexpected("a comma, AS or the next clause")
	}
	return p.name("a name")
}

func (p *parser) group() Expr {
	switch t := p.next(); {
	case p.sees("grouping", "sets") || p.sees("rollup", "(") || p.sees("cube", "("):
		refuse(t, "grouping by several sets", "one list of columns after GROUP BY")
	case windows[t.text] && p.peek(1).is("("):
		refuse(t, "a window in GROUP BY", "FROM TUMBLE(source, ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end")
	}
	return p.expr()
}

func (p *parser) orderBy() []Order {
	if !p.take("order") {
		return nil
	}
	p.expect("by")
	return list(p, func() Order {
		o := Order{Expr: p.expr()}
		o.Descending = !p.take("asc") && p.take("desc")
		o.NullsFirst = p.take("nulls", "first") || !p.take("nulls", "last") && o.Descending
		return o
	})
}

// limits reads LIMIT or FETCH, and OFFSET, in either order.
func (p *parser) limits(s *Select) {
	for range 2 {
		switch t := p.next(); {
		case s.Limit == nil && p.take("limit"):
			if !p.take("all") {
				s.Limit = p.expr()
			}
		case s.Limit == nil && (p.take("fetch", "first") || p.take("fetch", "next")):
			s.Limit = &Literal{t.Pos, Number, "1"}
			if !p.seesAny("row", "rows") {
				s.Limit = p.expr()
			}
			if !p.take("row", "only") {
				p.expect("rows", "only")
			}
		case s.Offset == nil && p.take("offset"):
			s.Offset = p.expr()
			_ = p.take("row") || p.take("rows")
		}
	}
}

var windows = setOf("tumble hop cumulate session")

func (p *parser) from() *From {
	f := new(From)
	switch t := p.next(); {
	case p.sees("("):
		refuse(t, "a subquery", oneRelation)
	case p.take("table", "("):
		p.window(f)
		p.expect(")")
	case p.peek(1).is("("):
		p.window(f)
	default:
		p.relation(f)
	}
	if p.sees("for", "system_time") {
		refuse(p.next(), "FOR SYSTEM_TIME", oneRelation)
	}
	f.As = p.alias()
	if p.sees(",") {
		refuse(p.next(), "JOIN, which a comma after FROM stands for,", oneRelation)
	}
	return f
}

func (p *parser) relation(f *From) {
	const what = "the name of a source, job or table"
	f.Name = p.createdName(what)
	if p.take(".") {
		f.Schema, f.Name = f.Name, p.createdName(what)
	}
}

// window reads TUMBLE(TABLE t, DESCRIPTOR(ts), ...) or TUMBLE(t, ts, ...).
func (p *parser) window(f *From) {
	t := p.advance()
	if !windows[t.text] {
		refuse(t, t.String()+" after FROM", "TUMBLE, HOP, CUMULATE or SESSION")
	}
	w := &Window{Pos: t.Pos, Kind: t.text}
	p.expect("(")
	if p.peek(1).is("=>") {
		refuse(p.next(), "a named argument", "arguments in order: TUMBLE(source, ts, INTERVAL '1' MINUTE)")
	}
	if p.take("table"); p.sees("(") {
		refuse(p.next(), "a subquery", oneRelation)
	}
	p.relation(f)
	column := func() Name { return p.name("a column") }
	if p.take("partition", "by") {
		w.PartitionBy = p.partition(column)
	}
	p.expect(",")
	if p.take("descriptor", "(") {
		w.Time = column()
		p.expect(")")
	} else {
		w.Time = p.name("the column of the event time")
	}
	for p.take(",") {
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
