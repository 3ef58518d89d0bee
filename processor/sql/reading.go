package sql

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// This file has the syntax that only reads have.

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

func (p *parser) seesQuantifier() bool {
	return p.reading && p.seesAnyOrAll()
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

// spelled has PostgreSQL's signs for LIKE, which postgres_fdw and pg_dump print.
var spelled = map[string]string{"~~": "LIKE", "~~*": "ILIKE", "!~~": "!LIKE", "!~~*": "!ILIKE"}

// otherOperators reads those of spelled after x, and OPERATOR(pg_catalog.~) as psql writes it.
func (p *parser) otherOperators(x Expr) Expr {
	for p.script == nil {
		named := p.take("operator", "(", "pg_catalog", ".")
		if named && !p.seesAny("~", "~*", "!~", "!~*", "=", "<>", "<", "<=", ">", ">=", "||", "&") && spelled[p.next().written] == "" {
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
	if p.script != nil || !p.take("collate") {
		return
	}
	p.take("pg_catalog", ".")
	if name := p.label("a collation"); !slices.Contains([]string{"C", "POSIX", "default", "ucs_basic"}, name.Text) {
		refuse(name, "this collation", `"C": texts compare by their bytes`)
	}
}

// Keywords lists the words that are names only in quotes.
func Keywords() []string { return lists.SortedKeys(reserved) }
