package sql

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// The functions of this file stand in the order of PostgreSQL's precedence, from the loosest.

func (p *parser) expr() Expr {
	return p.nested(func() Expr { return p.chain(p.and, "or") })
}

func (p *parser) and() Expr { return p.chain(p.not, "and") }

func (p *parser) not() Expr {
	if t := p.next(); p.take("not") {
		return &Unary{t.Pos, "NOT", p.nested(p.not)}
	}
	return p.test()
}

// test reads IS and what follows it.
func (p *parser) test() Expr {
	x := p.comparison()
	if t := p.next(); p.take("isnull") || p.take("notnull") {
		x = notIf(t.is("notnull"), &Unary{t.Pos, "IS NULL", x})
	}
	for p.sees("is") {
		at := p.operator().Pos
		negated := p.take("not")
		switch {
		case p.take("unknown"):
			x = &Unary{at, "IS NULL", x}
		case p.seesAny("null", "true", "false"):
			x = &Unary{at, "IS " + strings.ToUpper(p.advance().text), x}
		case p.take("json"):
			x = p.isJSON(at, x)
		case p.take("distinct", "from"):
			x = &Binary{at, "IS DISTINCT FROM", x, p.comparison()}
		default:
			p.unexpected("NULL, TRUE, FALSE or DISTINCT FROM")
		}
		x = notIf(negated, x)
	}
	return x
}

func notIf(negated bool, x Expr) Expr {
	if negated {
		return &Unary{x.Place(), "NOT", x}
	}
	return x
}

var comparisons = []string{"=", "<>", "!=", "<", "<=", ">", ">="}

func (p *parser) comparison() Expr {
	before := p.read()
	x := p.match()
	size := p.read() - before
	if !p.seesAny(comparisons...) {
		return x
	}
	t := p.operator()
	if p.seesQuantifier() {
		return p.anyOrAll(t.Pos, t.text, false, x)
	}
	if p.seesAnyOrAll() && (p.peek(2).is("select") || p.peek(2).is("with")) {
		return p.quantified(t, x)
	}
	if p.seesAnyOrAll() && !p.declares(p.next().text) {
		return p.inArray(t, x, size)
	}
	x = &Binary{t.Pos, strings.Replace(t.text, "!=", "<>", 1), x, p.match()}
	if p.seesAny(comparisons...) {
		fail(p.next(), Syntax, "AND between them, or BETWEEN", "two comparisons in a row")
	}
	return x
}

// quantified reads ANY or ALL of a subquery. = ANY and <> ALL are IN and NOT IN.
func (p *parser) quantified(op token, x Expr) Expr {
	t := p.advance()
	if op.is("<") || op.is("<=") || op.is(">") || op.is(">=") {
		return &Quantified{Pos: op.Pos, Op: op.text, All: t.is("all"), X: x, Of: &Subquery{Pos: t.Pos, Array: true, Query: p.subquery()}}
	}
	negated := !op.is("=")
	if t.is("all") != negated { // x <> ANY (q) is NOT x = ALL (q)
		return notIf(negated, &Quantified{Pos: op.Pos, Op: "=", All: true, X: x, Of: &Subquery{Pos: t.Pos, Array: true, Query: p.subquery()}})
	}
	return notIf(negated, &Subquery{Pos: op.Pos, In: x, Query: p.subquery()})
}

// inArray reads ANY or ALL of an array after a comparison. Drivers write = ANY (ARRAY[a, b]) for a list. size is the tokens of x.
func (p *parser) inArray(op token, x Expr, size int) Expr {
	all := p.sees("all")
	switch negated := all && (op.is("<>") || op.is("!=")); {
	case !negated && (all || !op.is("=")):
		return p.withEach(op, x, size, false)
	case negated || !p.peek(2).is("array"):
		p.advance()
		p.expect("(")
		among := &Binary{op.Pos, "= ANY", x, p.expr()}
		p.expect(")")
		return notIf(negated, among)
	}
	p.advance()
	p.expect("(", "array", "[")
	in := &In{op.Pos, x, list(p, p.expr)}
	p.expect("]", ")")
	return in
}

func (p *parser) seesAnyOrAll() bool { return p.seesAny("any", "some", "all") && p.peek(1).is("(") }

// withEach reads ANY (ARRAY[a, b]) or ALL (ARRAY[a, b]) as one operation for each element, with OR or AND between them.
func (p *parser) withEach(op token, x Expr, size int, negated bool) (all Expr) {
	t := p.advance()
	name := strings.ToUpper(strings.Replace(op.text, "!=", "<>", 1))
	if !p.take("(", "array", "[") {
		refuse(t, name+" "+strings.ToUpper(t.text)+" of this array", "ARRAY[a, b] in its parentheses; or EXISTS with UNNEST of the array")
	}
	connective := "OR"
	if t.is("all") {
		connective = "AND"
	}
	for _, element := range list(p, p.expr) {
		p.repeat(size)
		p.countOperator()
		one := notIf(negated, &Binary{op.Pos, name, x, element})
		if all != nil {
			one = &Binary{op.Pos, connective, all, one}
		}
		all = one
	}
	p.expect("]", ")")
	return all
}

// match reads BETWEEN, IN and LIKE.
func (p *parser) match() Expr {
	before := p.read()
	x := p.otherOperators(p.joined())
	size := p.read() - before
	if at := p.next().Pos; p.sees("similar", "to") || p.sees("not", "similar", "to") {
		negated := p.take("not")
		p.expect("similar", "to")
		return notIf(negated, &Binary{at, "~", x, &Call{Pos: at, Name: "similar_to_escape", Args: []Expr{p.joined()}}})
	}
	if period := ItemsOf(x); len(period) == 2 && p.sees("overlaps", "(") {
		return &Call{Pos: p.operator().Pos, Name: "overlaps", Args: slices.Concat(period, enclosed(p, p.expr))}
	}
	negated := (p.sees("not", "in") || p.sees("not", "between") || p.sees("not", "like") || p.sees("not", "ilike")) && p.take("not")
	if !p.seesAny("in", "between", "like", "ilike") {
		return x
	}
	t := p.operator()
	if (t.is("like") || t.is("ilike")) && p.seesQuantifier() {
		return p.anyOrAll(t.Pos, strings.ToUpper(t.text), negated, x)
	}
	if (t.is("like") || t.is("ilike")) && p.seesAnyOrAll() && !p.declares(p.next().text) {
		return p.withEach(t, x, size, negated)
	}
	switch t.text {
	case "in":
		if p.seesSubquery() {
			x = &Subquery{Pos: t.Pos, In: x, Query: p.subquery()}
		} else {
			x = &In{t.Pos, x, enclosed(p, p.expr)}
		}
	case "between":
		x = p.between(t.Pos, x, size)
	default:
		x = &Binary{t.Pos, strings.ToUpper(t.text), x, p.likePattern()}
	}
	return notIf(negated, x)
}

// between reads what follows BETWEEN. size is the tokens of x.
func (p *parser) between(at Pos, x Expr, size int) Expr {
	within := func(low, high Expr) Expr {
		return &Binary{at, "AND", &Binary{at, ">=", x, low}, &Binary{at, "<=", x, high}}
	}
	p.repeat(size)
	symmetric := !p.peek(1).is("and") && p.take("symmetric")
	before := p.read()
	low := p.joined()
	p.expect("and")
	high := p.joined()
	if !symmetric {
		return within(low, high)
	}
	p.repeat(2*size + p.read() - before)
	return &Binary{at, "OR", within(low, high), within(high, low)}
}

// joining has the operators that bind like ||.
var joining = strings.Fields("|| ^@ ~ ~* !~ !~* -> ->> #> #>> @> <@ && ? ?| ?& << <<= >>=")

// bitwise has more of those, which scripts lack.
var bitwise = strings.Fields("& | #")

func (p *parser) joined() Expr {
	x := p.inverted()
	for {
		switch {
		case p.sees(">", ">"): // they are two tokens, since they may also end a nested type
			at := p.operator().Pos
			p.advance()
			x = &Binary{at, ">>", x, p.inverted()}
		case p.seesAny(joining...), p.script == nil && p.seesAny(bitwise...):
			x = p.infix(x, p.inverted)
		default:
			return x
		}
	}
}

// inverted reads ~x, which inverts the bits of an integer.
func (p *parser) inverted() Expr {
	if t := p.next(); p.script == nil && p.take("~") {
		return &Binary{t.Pos, "#", p.nested(p.inverted), &Literal{t.Pos, Number, "-1"}}
	}
	return p.sum()
}

func (p *parser) sum() Expr { return p.chain(p.product, "+", "-") }

func (p *parser) product() Expr { return p.chain(p.power, "*", "/", "%") }

func (p *parser) power() Expr { return p.chain(p.zoned, "^") }

func (p *parser) zoned() Expr {
	x := p.signed()
	for p.sees("at", "time", "zone") {
		at := p.operator().Pos
		p.expect("time", "zone")
		x = &Binary{at, "AT TIME ZONE", x, p.signed()}
	}
	return x
}

func (p *parser) signed() Expr {
	if !p.seesAny("-", "+") {
		return p.suffixed()
	}
	t := p.advance()
	x := p.nested(p.signed)
	if n, ok := x.(*Literal); ok && n.Kind == Number && t.is("-") && n.Text[0] != '-' {
		return &Literal{t.Pos, Number, "-" + n.Text} // the least integer has no positive twin
	}
	return &Unary{t.Pos, t.text, x}
}

func (p *parser) suffixed() Expr {
	x := p.operand()
	for p.seesAny("::", ".", "[") && !p.sees(".", "*") {
		t := p.operator()
		if t.is("::") {
			x = cast(t.Pos, x, p.typeName())
			continue
		}
		if t.is(".") {
			x = MemberOf(x, p.label("a name after the dot"))
			continue
		}
		x = p.subscript(t.Pos, x)
		p.expect("]")
	}
	p.skipCollation()
	return x
}

// subscript reads what stands in the brackets of x[1] or x[1:2]. A slice may lack either bound.
func (p *parser) subscript(at Pos, x Expr) Expr {
	var first, last Expr = &Literal{at, Number, "1"}, &Literal{at, Number, strconv.Itoa(math.MaxInt32)}
	if !p.sees(":") {
		first = p.expr()
	}
	if !p.take(":") {
		return &Index{Pos: at, X: x, At: first}
	}
	if !p.sees("]") {
		last = p.expr()
	}
	if p.sees("]", "[") { // PostgreSQL would take that for a further dimension
		refuse(p.next(), "a subscript after a slice", "parentheses around the slice")
	}
	return &Call{Pos: at, Name: "subarray", Args: []Expr{x, first, last}}
}

func cast(at Pos, x Expr, to Type) Expr {
	if s, ok := x.(*Literal); ok && s.Kind == String && to.Name == "interval" {
		return intervalOf(s.Pos, s.Text)
	}
	return &Cast{Pos: at, X: x, To: to}
}

// typed has the types whose name may stand before a text.
var typed = setOf("timestamp timestamptz date time uuid decimal numeric text varchar bigint smallint int integer int2 int4 int8 real float4 float8 bool boolean " +
	"json jsonb bytea inet cidr")

func (p *parser) operand() Expr {
	t := p.next()
	switch {
	case t.kind == number || t.kind == text || p.seesAny("true", "false"):
		return p.constant()
	case t.kind == param:
		n, err := strconv.ParseUint(p.advance().text, 10, 16)
		if err != nil || n == 0 {
			fail(t, Syntax, "$1 to $65535", "there is no parameter %s", t)
		}
		if written, ok := p.intervals[int(n)]; ok {
			return intervalOf(t.Pos, written)
		}
		return &Param{t.Pos, int(n)}
	case p.take("null"):
		return &Literal{Pos: t.Pos}
	case p.sees("select"):
		fail(t, Syntax, "parentheses of its own around it", "a subquery can't begin here")
	case p.sees("exists", "(") || p.seesSubquery():
		exists := p.take("exists")
		return &Subquery{Pos: t.Pos, Exists: exists, Query: p.subquery()}
	case p.sees("("):
		items := enclosed(p, p.expr)
		if len(items) > 1 {
			return &Call{Pos: t.Pos, Name: "row", Args: items}
		}
		return items[0]
	case p.peek(1).is("(") && p.beginsQuery(2) && p.take("array"):
		return &Subquery{Pos: t.Pos, Array: true, Query: p.subquery()}
	case p.sees("case"):
		return p.choice()
	case p.sees("array", "[") || p.sees("map", "["):
		return p.collection()
	case p.sees("interval") && (p.peek(1).kind == text || p.peek(1).kind == number):
		return p.interval()
	case p.sees("double", "precision") && p.peek(2).kind == text,
		t.kind == word && typed[t.text] && (p.peek(1).kind == text || p.peek(2).is("time") && p.peek(3).is("zone") && !p.peek(1).is("at")):
		to := p.typeName()
		return &Cast{Pos: t.Pos, X: p.constant(), To: to}
	}
	if call := p.call(); call != nil {
		return call
	}
	p.skipPublicOfColumn()
	c := &Column{p.next().Pos, []Name{p.name("a column, a value or a function")}}
	for p.take(".") {
		c.Path = append(c.Path, p.label("a name after the dot"))
	}
	return c
}

func (p *parser) choice() Expr {
	c := &Case{Pos: p.operator().Pos}
	var subject Expr
	before := p.read()
	if !p.sees("when") {
		subject = p.expr()
	}
	size := p.read() - before
	for len(c.When) == 0 || p.sees("when") {
		if !p.sees("when") {
			p.unexpected("WHEN")
		}
		at := p.operator().Pos
		when := p.expr()
		if subject != nil {
			p.repeat(size)
			when = &Binary{at, "=", subject, when}
		}
		p.expect("then")
		c.When, c.Then = append(c.When, when), append(c.Then, p.expr())
	}
	if p.take("else") {
		c.Else = p.expr()
	}
	p.expect("end")
	return c
}

// chain reads operands with operators of one precedence between them, which group to the left.
func (p *parser) chain(operand func() Expr, operators ...string) Expr {
	x := operand()
	for p.seesAny(operators...) {
		x = p.infix(x, operand)
	}
	return x
}

// infix reads the operator after x, and its other operand.
func (p *parser) infix(x Expr, operand func() Expr) Expr {
	t := p.operator()
	op, negated := strings.CutPrefix(strings.ToUpper(t.text), "!")
	return notIf(negated, &Binary{t.Pos, op, x, operand()})
}

// operator moves past an operator, and counts it.
func (p *parser) operator() token {
	p.countOperator()
	return p.advance()
}

func (p *parser) countOperator() {
	p.operators++
	if p.operators > maxOperators {
		fail(p.next(), TooComplex, "at most 2,000; IN (a, b) takes long lists", "the text has too many operators")
	}
}

func (p *parser) nested(read func() Expr) Expr {
	p.depth++
	if p.depth > maxDepth {
		fail(p.next(), TooComplex, "at most 100 levels", "the expression is nested too deeply")
	}
	x := read()
	p.depth--
	return x
}

// read returns how many tokens the tree has so far, repeated ones included.
func (p *parser) read() int { return p.at + p.repeated }

// repeat counts a part that stands in the tree once more. Repeats within repeats would grow without bound.
func (p *parser) repeat(tokens int) {
	p.repeated += tokens
	if p.read() > maxTokens {
		fail(p.next(), TooComplex, "fewer BETWEEN and CASE within each other", "the expression is too large")
	}
}
