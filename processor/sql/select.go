package sql

import "strings"

func (p *parser) query() *Select {
	s := &Select{With: p.with()}
	s.Pos = p.next().Pos
	p.expect("select")
	if p.sees("distinct", "on") {
		refuse(p.next(), "DISTINCT ON", "GROUP BY, with argmax(v, x) or last(x)")
	}
	if !p.take("all") {
		s.Distinct = p.take("distinct")
	}
	s.Items = list(p, p.item)
	if p.take("from") {
		s.From, s.Join = p.from(), p.join()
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
	case !p.next().isName() || p.seesAny("collate", "similar", "escape", "emit", "match_recognize", "isnull", "notnull") || p.sees("using", "("):
		return Name{}
	case p.peek(1).isName() && !p.peek(1).is("using"): // two names in a row: the first is rather a misspelt keyword
		p.unexpected("a comma, AS or the next clause")
	}
	return p.name("a name")
}

func (p *parser) group() Expr {
	switch t := p.next(); {
	case p.sees("grouping", "sets") || p.sees("rollup", "(") || p.sees("cube", "("):
		refuse(t, "grouping by several sets", "one list of columns after GROUP BY")
	case windows[t.text] && p.peek(1).is("("):
		refuse(t, "a window in GROUP BY", "FROM "+strings.ToUpper(t.text)+"(source, ts, the same intervals) GROUP BY window_start, window_end")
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
		o.SaysNulls = p.sees("nulls")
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
