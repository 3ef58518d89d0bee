package sql

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/pattern"
)

// Match is MATCH_RECOGNIZE. A relation with it is given as a subquery, whose Select has only that relation as its From, and the Match.
// Its columns are those of PartitionBy, and then the Measures.
//
// In Measures and Define, the first part of a Column or the Of of a Star may be a variable of the Pattern.
type Match struct {
	Pos
	PartitionBy []Expr
	OrderBy     []Order
	Measures    []Item
	Skip        *Skip // nil without
	Pattern     *pattern.Node
	PatternAt   Pos
	Shortest    bool      // the match that ends first is chosen
	Within      *Interval // nil without
	Inclusive   bool      // a match may last exactly that long
	Define      []Item    // the As of each is its variable
}

// Skip is AFTER MATCH SKIP.
type Skip struct {
	To       pattern.Target
	Variable Name // of TO FIRST and TO LAST
}

// Exprs returns all expressions of the clause. m may be nil.
func (m *Match) Exprs() []Expr {
	if m == nil {
		return nil
	}
	return slices.Concat(m.PartitionBy, sortedBy(m.OrderBy), Expressions(m.Measures), Expressions(m.Define))
}

// VariableOf returns the index of the variable that a name is, or -1. Variables have no letter case in any dialect.
func VariableOf(variables []string, n Name) int {
	return slices.Index(variables, strings.ToLower(n.Text))
}

// matchRecognize reads MATCH_RECOGNIZE after a relation, and returns the relation of its matches.
func (p *parser) matchRecognize(input *From) *From {
	m := &Match{Pos: p.advance().Pos}
	defer func(outer string) { p.matchClause = outer }(p.matchClause)
	p.expect("(")
	if p.take("partition", "by") {
		m.PartitionBy = list(p, p.expr)
	}
	m.OrderBy = p.orderBy()
	if m.OrderBy == nil {
		p.unexpected("ORDER BY and the event time")
	}
	if p.take("measures") {
		p.matchClause = "measures"
		m.Measures = list(p, p.measure)
	}
	if p.sees("all", "rows") {
		refuse(p.next(), "ALL ROWS PER MATCH", "ONE ROW PER MATCH, with aggregates of the rows in MEASURES")
	}
	p.take("one", "row", "per", "match")
	m.Skip = p.skip()
	p.pattern(m)
	if p.sees("subset") {
		refuse(p.next(), "SUBSET", "a measure for each of its variables")
	}
	if p.take("define") {
		p.matchClause = "define"
		m.Define = list(p, func() Item {
			variable := p.label("a variable of the pattern")
			p.expect("as")
			return Item{Expr: p.expr(), As: variable}
		})
	}
	p.expect(")")
	return &From{Name: Name{Pos: m.Pos}, Query: &Select{Pos: m.Pos, From: input, Match: m}}
}

func (p *parser) measure() Item {
	e := p.expr()
	if !p.take("as") && (!p.next().isName() || p.sees("one", "row") || p.sees("after", "match") || p.sees("pattern", "(")) {
		p.unexpected("AS and the name of the measure")
	}
	return Item{Expr: e, As: p.label("the name of the measure")}
}

func (p *parser) skip() *Skip {
	if !p.take("after", "match") {
		return nil
	}
	p.expect("skip")
	for to, words := range pattern.Targets {
		if !p.take(strings.Fields(words)...) {
			continue
		}
		s := &Skip{To: pattern.Target(to)}
		if s.To == pattern.FirstOf || s.To == pattern.LastOf {
			s.Variable = p.label("a variable of the pattern")
		}
		return s
	}
	if !p.take("to") {
		p.unexpected("PAST LAST ROW, TO NEXT ROW, or TO FIRST or TO LAST with a variable")
	}
	return &Skip{To: pattern.LastOf, Variable: p.label("a variable of the pattern")}
}

// pattern reads PATTERN and WITHIN.
func (p *parser) pattern(m *Match) {
	const expected = "variables with quantifiers, such as PATTERN (declined{3,} approved)"
	p.expect("pattern", "(")
	m.PatternAt = p.next().Pos
	var words []string
	for depth := 0; depth > 0 || !p.take(")"); {
		t := p.next()
		switch {
		case t.is("("):
			depth++
		case t.is(")"):
			depth--
		case t.is(";"), t.kind != symbol && t.kind != number && t.kind != word && t.kind != quoted, t.kind == quoted && !pattern.IsVariable(t.text):
			p.unexpected(expected)
		}
		words = append(words, p.advance().text)
	}
	var err error
	m.Pattern, err = pattern.Parse(strings.Join(words, " "))
	if err != nil {
		fail(m.PatternAt, Syntax, expected, "%v", err)
	}
	m.Shortest = p.take("shortest")
	if !p.take("within") {
		return
	}
	if !p.sees("interval") || p.peek(1).kind != text {
		p.unexpected("a constant such as INTERVAL '5' MINUTE")
	}
	m.Within = p.interval()
	m.Inclusive = p.take("inclusive")
}

// skipSemantics moves past RUNNING or FINAL before a call. With one row for each match, both mean the same in MEASURES.
func (p *parser) skipSemantics() {
	if p.matchClause != "" && p.peek(1).kind == word && p.peek(2).is("(") && !reserved[p.peek(1).text] {
		_ = p.take("running") || p.matchClause == "measures" && p.take("final")
	}
}

func (p printer) match(input *From, m *Match) string {
	inner := p.deeper()
	s := p.from(input) + " MATCH_RECOGNIZE ("
	clause := func(keyword, part string) { s += optional(inner.line()+keyword+" ", part) }
	clause("PARTITION BY", commas(m.PartitionBy, inner.expr))
	clause("ORDER BY", commas(m.OrderBy, inner.order))
	if m.Measures != nil {
		s += inner.line() + "MEASURES" + inner.items(m.Measures)
	}
	if m.Skip != nil {
		clause("AFTER MATCH SKIP", strings.ToUpper(pattern.Targets[m.Skip.To])+optional(" ", spell(m.Skip.Variable)))
	}
	clause("PATTERN", "("+m.Pattern.String()+")"+when(m.Shortest, " SHORTEST"))
	if m.Within != nil {
		s += " WITHIN " + inner.expr(m.Within) + when(m.Inclusive, " INCLUSIVE")
	}
	conditions := lists.Map(m.Define, func(item Item) string { return spell(item.As) + " AS " + inner.deeper().expr(item.Expr) })
	clause("DEFINE", strings.Join(conditions, ","+inner.deeper().line()))
	return s + p.line() + ")"
}
