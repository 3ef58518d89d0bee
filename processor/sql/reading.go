package sql

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// This file has the syntax that only reads have.

// Quantified is X Op ANY (Of), or X Op ALL (Of). Of is an array. A query in its place is given as ARRAY(query).
type Quantified struct {
	Pos
	Op    string // as of a Binary
	All   bool
	X, Of Expr
}

// maxGroupingSets bounds the grouping sets of a query.
const maxGroupingSets = 256

// beginsQuery reports whether a query begins n tokens ahead.
func (p *parser) beginsQuery(n int) bool {
	return p.peek(n).is("select") || p.peek(n).is("with") || ((p.reading || p.script != nil) && p.peek(n).is("values") && p.peek(n+1).is("("))
}

// values reads VALUES (a, b), (c, d).
func (p *parser) values() *Select {
	s := &Select{Pos: p.advance().Pos}
	s.Values = list(p, func() []Expr { return enclosed(p, p.expr) })
	for _, row := range s.Values {
		if len(row) != len(s.Values[0]) {
			fail(row[0], Syntax, "as many values in each row", "this row has %d values, and the first has %d", len(row), len(s.Values[0]))
		}
	}
	return s
}

// namedQuery reads an entry of WITH.
func (p *parser) namedQuery() *CreateView {
	v := &CreateView{Pos: p.next().Pos, Name: p.createdName("the name of a query")}
	if p.sees("(") {
		v.Columns = enclosed(p, func() ColumnDef { return ColumnDef{Name: p.label("the name of a column")} })
	}
	p.expect("as")
	_ = p.take("materialized") || p.take("not", "materialized")
	v.Select = p.subquery()
	return v
}

// seesFunction reports whether a function that gives rows comes next.
func (p *parser) seesFunction() bool {
	if !p.reading || p.sees("table") || (p.sees("lateral") && (p.peek(1).is("(") || p.peek(1).is("table"))) {
		return false
	}
	n := 0
	if p.sees("lateral") {
		n++
	}
	if p.peek(n + 1).is(".") {
		n += 2
	}
	return p.peek(n).isName() && !windows[p.peek(n).text] && p.peek(n+1).is("(")
}

// tableFunction reads a function after FROM. It may name the columns before it, also without LATERAL.
func (p *parser) tableFunction(f *From) {
	p.take("lateral")
	f.Name.Pos = p.next().Pos
	f.Lateral = true
	call, ok := p.call().(*Call)
	if !ok {
		fail(f.Name, UnknownFunction, "generate_series or unnest", "this function can't stand after FROM")
	}
	f.Call = call
	f.Ordinality = p.take("with", "ordinality")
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

func (p *parser) seesQuantifier() bool {
	return p.reading && p.seesAny("any", "some", "all") && p.peek(1).is("(")
}

// anyOrAll reads ANY (...) or ALL (...) after an operator. What IN can say is given as IN.
func (p *parser) anyOrAll(at Pos, op string, negated bool, x Expr) Expr {
	if op == "<>" || op == "!=" {
		op = "="
		negated = true
	}
	q := &Quantified{Pos: at, Op: op, All: p.advance().is("all") != negated, X: x}
	isIn := op == "=" && !q.All
	if p.seesSubquery() {
		s := p.subquery()
		if isIn {
			return notIf(negated, &Subquery{Pos: at, In: x, Query: s})
		}
		q.Of = &Subquery{Pos: s.Pos, Array: true, Query: s}
		return notIf(negated, q)
	}
	p.expect("(")
	q.Of = p.expr()
	p.expect(")")
	if c, ok := q.Of.(*Call); ok && isIn && c.Name == "array" && c.Args != nil {
		return notIf(negated, &In{at, x, c.Args})
	}
	return notIf(negated, q)
}

// spelled has PostgreSQL's signs for LIKE, which postgres_fdw writes, and its other operators that only reads have.
var spelled = map[string]string{"~~": "LIKE", "~~*": "ILIKE", "!~~": "!LIKE", "!~~*": "!ILIKE", "&": "&"}

// otherOperators reads those of spelled after x, and OPERATOR(pg_catalog.~) as psql writes it.
func (p *parser) otherOperators(x Expr) Expr {
	for p.reading {
		named := p.take("operator", "(", "pg_catalog", ".")
		if named && !p.seesAny("~", "~*", "!~", "!~*", "=", "<>", "<", "<=", ">", ">=", "||") && spelled[p.next().written] == "" {
			p.unexpected("an operator such as ~ or =")
		}
		if !named && spelled[p.next().written] == "" {
			break
		}
		t := p.operator()
		if named {
			p.expect(")")
		}
		op, negated := strings.CutPrefix(cmp.Or(spelled[t.text], t.text), "!")
		if op != "&" && p.seesQuantifier() {
			return p.anyOrAll(t.Pos, op, negated, x)
		}
		x = notIf(negated, &Binary{t.Pos, op, x, p.sum()})
	}
	return x
}

// skipCollation moves past COLLATE, if it names the order that texts have anyway.
func (p *parser) skipCollation() {
	if !p.reading || !p.take("collate") {
		return
	}
	p.take("pg_catalog", ".")
	if name := p.label("a collation"); !slices.Contains([]string{"C", "POSIX", "default", "ucs_basic"}, name.Text) {
		refuse(name, "this collation", `"C": texts compare by their bytes`)
	}
}

// groupingSets reads the entries of GROUP BY.
func (p *parser) groupingSets(s *Select) {
	sets := [][]int{nil}
	for more := true; more; more = p.take(",") {
		sets = p.crossed(sets, p.grouping(s))
	}
	if len(sets) > 1 || s.GroupBy == nil {
		s.Sets = sets
	}
}

// crossed returns each set of some with each of others.
func (p *parser) crossed(some, others [][]int) (sets [][]int) {
	for _, a := range some {
		for _, b := range others {
			sets = p.withSets(sets, slices.Concat(a, b))
		}
	}
	return sets
}

func (p *parser) withSets(sets [][]int, more ...[]int) [][]int {
	if len(sets)+len(more) > maxGroupingSets {
		fail(p.next(), TooComplex, "", "GROUP BY has more than %d sets", maxGroupingSets)
	}
	return append(sets, more...)
}

// grouping reads one entry of GROUP BY, and returns its sets.
func (p *parser) grouping(s *Select) (sets [][]int) {
	keys := func() []int { return p.groupKeys(s) }
	switch {
	case p.take("grouping", "sets"):
		enclosed(p, func() Expr {
			return p.nested(func() Expr {
				sets = p.withSets(sets, p.grouping(s)...)
				return nil
			})
		})
	case p.peek(1).is("(") && p.take("rollup"):
		all := enclosed(p, keys)
		for n := len(all); n >= 0; n-- {
			sets = p.withSets(sets, slices.Concat(all[:n]...))
		}
	case p.peek(1).is("(") && p.take("cube"):
		sets = [][]int{nil}
		for _, some := range enclosed(p, keys) {
			sets = p.crossed(sets, [][]int{some, nil})
		}
	case p.sees("(", ")"):
		p.operator()
		p.expect(")")
		return [][]int{nil}
	default:
		return [][]int{keys()}
	}
	return sets
}

// maxGroupKeys is PostgreSQL's limit on the expressions of GROUP BY.
const maxGroupKeys = 1664

// groupKeys adds an expression, or several in parentheses, to GROUP BY, and returns their indexes.
func (p *parser) groupKeys(s *Select) (indexes []int) {
	several := p.sees("(")
	keys := []Expr{p.group()}
	if c, ok := keys[0].(*Call); ok && several && c.Name == "row" {
		keys = c.Args
	}
	for _, key := range keys {
		if len(s.GroupBy) == maxGroupKeys {
			fail(key, TooComplex, "", "GROUP BY has more than %d expressions", maxGroupKeys)
		}
		indexes = append(indexes, len(s.GroupBy))
		s.GroupBy = append(s.GroupBy, key)
	}
	return indexes
}

// Keywords lists the words that are names only in quotes.
func Keywords() []string { return lists.SortedKeys(reserved) }
