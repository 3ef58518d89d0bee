package scalar

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

func (t *translator) unary(e *sql.Unary, want Type) Expr {
	switch e.Op {
	case "IS NULL":
		t.refuseRow(e.X, "IS NULL")
		return IsNull(t.expr(e.X, Type{}))
	case "NOT":
		return Not(t.typed(e.X, Bool, "the operand of NOT"))
	case "IS TRUE":
		return Call("coalesce", boolean, t.typed(e.X, Bool, "the operand of IS TRUE"), False)
	case "IS FALSE":
		return Not(Call("coalesce", boolean, t.typed(e.X, Bool, "the operand of IS FALSE"), True))
	}
	x := t.expr(e.X, want)
	if x.Type.IsInterval() && e.Op == "-" {
		return t.scaled(x, negative)
	}
	t.wantNumber(e, x.Type, "the operand of "+e.Op)
	if e.Op == "+" {
		return x
	}
	return negative(x)
}

func (t *translator) wantNumber(at sql.Node, typ Type, what string) {
	if !typ.Kind.IsNumber() && typ.Kind != Any && typ.Kind != Unknown {
		t.fail(at, sql.WrongType, sql.CastOrOther, "%s must be a number, not %s", what, typ)
	}
}

func (t *translator) binary(e *sql.Binary) Expr {
	both := func(kind Kind) (x, y Expr) {
		return t.typed(e.X, kind, "the left of "+e.Op), t.typed(e.Y, kind, "the right of "+e.Op)
	}
	switch e.Op {
	case "AND", "OR":
		x, y := both(Bool)
		return Infix(x, map[string]string{"AND": "&&", "OR": "||"}[e.Op], y, boolean)
	case "=", "<>", "<", "<=", ">", ">=":
		return t.comparison(e)
	case "IS DISTINCT FROM":
		written := []sql.Expr{e.X, e.Y}
		operands, _ := t.comparable(written, e.Op)
		return Not(Call("same", boolean, t.comparedAs(keyAs, written, operands)...))
	case "||":
		return t.concatenation(e)
	case "LIKE":
		x, y := both(Text)
		return Call("like", boolean, x, y)
	case "^@":
		x, y := both(Text)
		return Infix(x, "startsWith", y, boolean)
	case "ILIKE":
		x, y := both(Text)
		return Call("like", boolean, Call("lower", x.Type, x), Call("lower", y.Type, y))
	case "~", "~*":
		return t.matches(t.typed(e.X, Text, "the left of "+e.Op), e.Y, e.Op == "~*")
	case "^":
		x, y := both(Float)
		return Call("pow", Type{Kind: Float}, x, y)
	case "->", "->>", "#>", "#>>":
		return t.jsonOperator(e)
	case "@>", "<@", "&&":
		return t.containment(e)
	case "?", "?|", "?&":
		return t.existence(e)
	case "= ANY":
		return t.equalsAny(e)
	case "&", "|", "#":
		return t.bitwise(e)
	case "<<", ">>":
		return t.shiftOrSubnet(*e)
	case "<<=", ">>=":
		return t.subnet(e)
	case "AT TIME ZONE":
		return t.atTimeZone(e.X, e.Y)
	}
	if x, ok := t.shiftByFields(e); ok {
		return x
	}
	if x, ok := t.shift(e); ok {
		return x
	}
	return t.arithmetic(e)
}

// comparable is alike for what is compared or computed with. Integers need no conversion there.
func (t *translator) comparable(list []sql.Expr, what string) ([]Expr, Type) {
	for _, e := range list {
		t.refuseRow(e, what)
	}
	out, all := t.alike(list, Type{}, what)
	t.meetTextual(list, out, what)
	return meeting(out, all), all
}

// meeting converts the operands that need it to the type that all have in common.
func meeting(out []Expr, all Type) []Expr {
	for i, x := range out {
		if all.IsTime() || all.Kind == Float && x.Type.Kind == Decimal {
			out[i] = convert(x, all)
		}
	}
	return out
}

// refuseRow refuses (a, b) as an operand. SQL would type and test its items one by one, and a job file takes it as one value.
func (t *translator) refuseRow(e sql.Expr, op string) {
	if c, ok := e.(*sql.Call); ok && c.Name == "row" {
		t.fail(e, sql.Unsupported, "a condition for each item, such as a = 1 AND b = 2", "%s of a row is not supported", op)
	}
}

func (t *translator) comparison(e *sql.Binary) Expr {
	written := []sql.Expr{e.X, e.Y}
	operands, typ := t.comparable(written, e.Op)
	op, equality := map[string]string{"=": "==", "<>": "!="}[e.Op]
	if !equality && (typ.Kind == Bool || typ.Kind == List) {
		return t.fail(e, sql.Unsupported, "= or <>", "%s of %s is not supported", e.Op, typ)
	}
	if operands[0].Equal(Null) || operands[1].Equal(Null) { // a job file refuses == null
		return Null.As(boolean)
	}
	if typ.IsInterval() {
		operands = lists.Map(operands, microsOf)
	}
	if !equality && operands[0].Type.Kind == sqltype.Inet && operands[1].Type.Kind == sqltype.Inet {
		operands = lists.Map(operands, inetOrder)
	}
	form := orderedAs
	if equality {
		form = keyAs
	}
	operands = t.comparedAs(form, written, operands)
	return Infix(operands[0], cmp.Or(op, e.Op), operands[1], boolean)
}

func (t *translator) in(e *sql.In) Expr {
	for _, item := range e.List {
		if _, constant := item.(*sql.Literal); constant {
			t.parts--
		}
	}
	written := slices.Concat([]sql.Expr{e.X}, e.List)
	items, _ := t.comparable(written, "IN")
	items = t.comparedAs(keyAs, written, items)
	list := build(listForm, "", Type{Kind: List}, items[1:]...)
	if !slices.ContainsFunc(items[1:], func(x Expr) bool { _, isText := text(x); _, isInteger := integer(x); return !isText && !isInteger }) {
		t.listed += list.root.size
	}
	return Infix(items[0], "in", list, boolean)
}

// concatenation translates ||, which casts to text what stands beside a text.
func (t *translator) concatenation(e *sql.Binary) Expr {
	typ := Type{Kind: Text}
	x, y := t.expr(e.X, typ), t.expr(e.Y, typ)
	if joined, ok := t.joinedJSON(e, x, y); ok {
		return joined
	}
	if t.reader != nil && x.root.form == textForm && y.root.form == textForm { // drivers put patterns together so
		return Quoted(x.root.name + y.root.name)
	}
	if joined, ok := t.joinedArrays(e, x, y); ok {
		return joined
	}
	if joined, ok := t.joinedBytes(e, x, y); ok {
		return joined
	}
	t.refuseBytes(e.X, x, "the left of ||")
	t.refuseBytes(e.Y, y, "the right of ||")
	kinds := []Kind{x.Type.Base(), y.Type.Base()}
	if slices.Contains(kinds, List) || !slices.ContainsFunc(kinds, func(k Kind) bool { return k == Text || k == Any || k == Unknown }) {
		return t.fail(e, sql.WrongType, "a text on one side", "operator does not exist: %s || %s", x.Type, y.Type)
	}
	return Infix(asText(t.reader.printed(x)), "+", asText(t.reader.printed(y)), typ)
}

func (t *translator) arithmetic(e *sql.Binary) Expr {
	t.refuseRow(e.X, e.Op)
	t.refuseRow(e.Y, e.Op)
	operands, typ, clash := t.together([]sql.Expr{factor(e.X, e.Y), factor(e.Y, e.X)}, Type{}, e.Op)
	if x, ok := t.temporal(e, operands[0], operands[1]); ok {
		return x
	}
	if x, ok := t.withoutNames(e, operands[0], operands[1]); ok {
		return x
	}
	t.err = cmp.Or(t.err, clash)
	operands = meeting(operands, typ)
	x, y := operands[0], operands[1]
	if typ.IsTime() {
		return t.fail(e, sql.Unsupported, "the difference of two times, or a time plus or minus INTERVAL '1' HOUR",
			"%s between times is not supported", e.Op)
	}
	t.wantNumber(e, typ, "an operand of "+e.Op)
	switch {
	case e.Op == "%" && typ.Kind == Float:
		return t.fail(e, sql.WrongType, "integers or decimals", "operator does not exist: %[1]s %% %[1]s", typ)
	case e.Op == "/" && (typ.Kind == Decimal || typ.Total):
		return Call("quotient", Type{Kind: Decimal, Scale: -1}, x, y)
	case e.Op == "/" && typ.Kind == Int && typ.Fraction:
		typ = Type{Kind: Float}
	case e.Op == "/" && typ.Kind == Int:
		return Call("div", typ, x, y)
	case e.Op == "/" && typ.Kind == Decimal && typ.Scale >= 0:
		typ = places(x.Type, aggregate.QuotientPlaces)
	case e.Op == "*" && typ.Kind == Decimal:
		typ = places(x.Type, y.Type.Scale)
	}
	if typ.Kind == Decimal {
		typ.Unscaled = x.Type.Total || y.Type.Total || x.Type.Unscaled || y.Type.Unscaled
	}
	return Infix(x, e.Op, y, typ)
}
