package sql

import (
	"slices"
	"strings"
)

func (p *parser) query() *Select {
	recursive := p.sees("with", "recursive")
	with := p.with()
	s := p.compound(p.intersection, "union", "except")
	var tail Select
	tail.OrderBy = p.orderBy()
	p.limits(&tail)
	if p.sees("for") {
		refuse(p.next(), "FOR after a query", "no locks: a read changes nothing")
	}
	if p.seesAny("union", "intersect", "except") {
		fail(p.next(), Syntax, "parentheses around the query that has them", "ORDER BY or LIMIT stands before %s", strings.ToUpper(p.next().text))
	}
	// A query in parentheses may have these clauses already.
	if (with != nil && s.With != nil) || (tail.Limited() && s.Limited()) || (tail.OrderBy != nil && s.Limited()) {
		s = AllOf(s)
	}
	if with != nil {
		s.With = with
		s.Recursive = recursive
	}
	if tail.OrderBy != nil {
		s.OrderBy = tail.OrderBy
	}
	if tail.Limited() {
		s.Limit = tail.Limit
		s.Offset = tail.Offset
		s.WithTies = tail.WithTies
	}
	return s
}

// Limited reports whether a query has LIMIT, FETCH or OFFSET.
func (s *Select) Limited() bool { return s.Limit != nil || s.Offset != nil }

// AllOf returns SELECT * FROM (q).
func AllOf(q *Select) *Select {
	return &Select{Pos: q.Pos, Items: []Item{{Expr: &Star{Pos: q.Pos}}}, From: &From{Name: Name{Pos: q.Pos}, Query: q}}
}

func (p *parser) intersection() *Select { return p.compound(p.simpleQuery, "intersect") }

// compound reads queries with operators of one precedence between them, which group to the left.
func (p *parser) compound(operand func() *Select, operators ...string) *Select {
	s := operand()
	for p.seesAny(operators...) {
		t := p.operator()
		c := &Compound{Pos: t.Pos, Op: strings.ToUpper(t.text), Left: s}
		c.All = !p.take("distinct") && p.take("all")
		c.Right = operand()
		s = &Select{Pos: s.Pos, Compound: c}
	}
	return s
}

// simpleQuery reads a query in parentheses, or a SELECT up to its HAVING.
func (p *parser) simpleQuery() *Select {
	if p.sees("(") {
		return p.subquery()
	}
	if p.sees("values") {
		return p.values()
	}
	s := &Select{Pos: p.next().Pos}
	if p.script == nil && p.take("table") {
		s.Items, s.From = []Item{{Expr: &Star{Pos: s.Pos}}}, new(From)
		p.relation(s.From)
		return s
	}
	overs := len(p.overs)
	p.expect("select")
	if p.take("distinct", "on") {
		s.DistinctOn = enclosed(p, p.expr)
	}
	if !p.take("all") {
		s.Distinct = p.take("distinct")
	}
	if p.at >= 3 && p.tokens[p.at-3].is("exists") && p.sees("from") { // there the list means nothing
		s.Items = []Item{{Expr: &Literal{s.Pos, Number, "1"}}}
	} else {
		s.Items = slices.Concat(list(p, p.items)...)
	}
	if p.take("from") {
		s.From = p.fromList()
	}
	if p.take("where") {
		s.Where = p.expr()
	}
	if p.take("group") {
		p.expect("by")
		p.groupingSets(s)
	}
	if p.take("having") {
		s.Having = p.expr()
	}
	named := p.windowClause()
	if p.seesQualify() {
		p.advance()
		s.Qualify = p.expr()
	}
	p.completeOvers(overs, named)
	return s
}

func (p *parser) seesQualify() bool {
	return p.sees("qualify") && (p.peek(1).isName() || p.peek(1).is("(") || p.peek(1).kind == number)
}

// items reads an item, or (jsonb_each(x)).*, which stands for two.
func (p *parser) items() []Item {
	item := p.item()
	if item.As.Text != "" || !p.sees(".", "*") {
		return []Item{item}
	}
	if !IsSetFunction(item.Expr) || !strings.Contains(item.Expr.(*Call).Name, "_each") {
		refuse(p.next(), ".* after this expression", "its members by name")
	}
	at := p.advance()
	p.advance()
	key, value := NameAt(at, "key"), NameAt(at, "value")
	return []Item{{MemberOf(item.Expr, key), key}, {MemberOf(item.Expr, value), value}}
}

func (p *parser) item() Item {
	if t := p.next(); p.take("*") {
		return Item{Expr: &Star{Pos: t.Pos}}
	}
	if p.reading && p.peek(1).is(".") && p.peek(3).is(".") && p.peek(4).is("*") {
		p.name("a schema")
		p.expect(".")
	}
	p.skipPublicOfColumn()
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
	case !p.next().isName() || p.seesWindows() || p.seesQualify() || p.seesAny("collate", "similar", "escape", "emit", "match_recognize", "isnull", "notnull") || p.sees("using", "("):
		return Name{}
	case p.peek(1).isName() && !p.peek(1).is("using") && !p.peek(1).is("window") && !p.peek(1).is("qualify") && !p.peek(1).is("match_recognize") && !p.seesForeignAt(1): // two names in a row: the first is rather a misspelt keyword
		p.unexpected("a comma, AS or the next clause")
	}
	return p.name("a name")
}

func (p *parser) group() Expr {
	if p.sees("grouping", "sets") || p.sees("rollup", "(") || p.sees("cube", "(") {
		refuse(p.next(), "ROLLUP, CUBE or GROUPING SETS within ROLLUP or CUBE", "them side by side after GROUP BY")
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
			if !p.take("row") {
				p.expect("rows")
			}
			s.WithTies = p.take("with", "ties")
			if !s.WithTies {
				p.expect("only")
			}
		case s.Offset == nil && p.take("offset"):
			s.Offset = p.expr()
			_ = p.take("row") || p.take("rows")
		}
	}
}

// beginsQuery reports whether a query begins n tokens ahead.
func (p *parser) beginsQuery(n int) bool {
	return p.peek(n).is("select") || p.peek(n).is("with") || (p.peek(n).is("values") && p.peek(n+1).is("("))
}

// values reads VALUES (a, b), (c, d).
func (p *parser) values() *Select {
	s := &Select{Pos: p.advance().Pos}
	s.Values = list(p, func() []Expr { return enclosed(p, p.expr) })
	for _, row := range s.Values {
		if len(row) != len(s.Values[0]) {
			fail(row[0], Syntax, "as many values in each row", "VALUES lists must all be the same length: this one has %d values, and the first %d", len(row), len(s.Values[0]))
		}
	}
	return s
}
