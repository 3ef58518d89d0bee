package expr

import (
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
)

const (
	decimalName  = "decimal"
	numericName  = "numeric"
	decimalUsage = "decimal(x, places 0 to 38)"
	roundUsage   = "round(x) or round(x, places), halves away from zero"
)

// Why a function of decimals fails.
const (
	byZero      = "by zero"
	tooLong     = "has too many digits"
	wrongPlaces = "takes a whole number of places from -38 to 38"
)

func checkDecimal(c *check, call *Node) evaluator {
	scale, ok := c.literal(call, 1, crdt.KindInt, decimalUsage)
	if !ok {
		return nil
	}
	if scale.Int() < 0 || scale.Int() > MaxPlaces {
		c.fail(call.Args[1].At, decimalUsage, "a decimal of %d places", scale.Int())
		return nil
	}
	call.Scale = int(scale.Int())
	return nil
}

// decimal compiles decimal(x, s). It is no ordinary call, since an untyped text must keep its notation, and a sum of amounts should
// cost little more than one of integers.
func (c *compiler) decimal(n *Node, x evalFn) evalFn {
	scale := n.Scale
	wrong, over := c.fault(n, NoNumber, "decimal of what is no number"), c.fault(n, OutOfRange, "decimal with %d places %s", scale, overflows)
	wide := c.sqlNulls || !c.Scope.Record || n.Args[0].Numbers != 0 // a record's field without a type has 64 bits
	if wide {
		over = c.fault(n, OutOfRange, "decimal with %d places %s", scale, tooLong)
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := x(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		d, ok := v, true
		if v.Kind() != crdt.KindDecimal || v.Scale() != scale {
			d, ok = decimal.Round(v, scale)
		}
		switch _, fits := d.Units(); {
		case ok && (fits || wide):
			return d, nil
		case ok || isNumber(v):
			return crdt.Value{}, over.of(v)
		}
		return crdt.Value{}, wrong.of(v)
	}
}

// padded gives every number of a part of Decimals its scale, whichever argument it comes from.
func (c *compiler) padded(n *Node, eval evalFn) evalFn {
	if n.Numbers != Decimals || n.choices() == nil && n.Op != Index {
		return eval
	}
	long := c.fault(n, OutOfRange, "%s %s", n.Name, tooLong)
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if err != nil || !isNumber(v) {
			return v, err
		}
		if d, ok := exactly(v, n.Scale); ok {
			return d, nil
		}
		return crdt.Value{}, long
	}
}

// exactly returns a number that has no more places than scale as a decimal of that scale. It reports false for a float that is too
// large to have kept them.
func exactly(v crdt.Value, scale int) (crdt.Value, bool) {
	d, ok := decimal.Round(v, scale)
	return d, ok && (v.Kind() != crdt.KindFloat || fitsFloat(d))
}

// operand returns what a part gave as a decimal, and whether it is exact. A float is that only if it is Written.
func operand(n *Node, v crdt.Value) (crdt.Value, bool) {
	switch {
	case v.Kind() == crdt.KindDecimal:
		return v, true
	case n.Numbers == Written:
		return exactly(v, n.Scale)
	}
	v, ok := number(v)
	return crdt.DecimalOf(v.Int(), 0), ok && v.Kind() == crdt.KindInt
}

// operator is one of + - * / %.
type operator func(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error)

// decimalOperator returns the operator of n for operands of which one is a decimal. It leaves them to inexact if the other is no exact
// number.
func (c *compiler) decimalOperator(n *Node, inexact operator) operator {
	exact := map[string]func(a, b crdt.Value) (crdt.Value, bool){
		"+": decimal.Add, "-": decimal.Subtract, "*": decimal.Multiply, "/": decimal.Quotient, "%": decimal.Remainder}[n.Name]
	if n.Name == "/" && n.Numbers == Decimals {
		exact = func(a, b crdt.Value) (crdt.Value, bool) { return decimal.Divide(a, b, n.Scale) }
	}
	divides := n.Name == "/" || n.Name == "%"
	long := c.fault(n, OutOfRange, "%s %s", n.Name, tooLong)
	return func(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
		a, ok := operand(n.Args[0], x)
		b, ok2 := operand(n.Args[1], y)
		switch {
		case ok && ok2:
		case n.Numbers == Decimals && isNumber(x) && isNumber(y):
			return crdt.Value{}, long
		default:
			return inexact(x, y, f)
		}
		if divides && decimal.Sign(b) == 0 {
			return crdt.Value{}, f.zero
		}
		if v, ok := exact(a, b); ok {
			return v, nil
		}
		return crdt.Value{}, long
	}
}

func decimalResult(v crdt.Value, ok bool) (crdt.Value, string) {
	if !ok {
		return v, tooLong
	}
	return v, ""
}

// toWhole rounds a decimal to no places: up if sign is 1, down if it is -1, and to the nearest if it is 0.
func toWhole(v crdt.Value, sign int) (crdt.Value, bool) {
	whole, ok := decimal.Round(v, 0)
	if ok && sign != 0 && crdt.Compare(v, whole) == sign {
		return decimal.Add(whole, crdt.DecimalOf(int64(sign), 0))
	}
	return whole, ok
}

// fnDiv divides by the digits of its arguments, so div(0.3, 0.1) is 3.
func fnDiv(x, y, _ crdt.Value) (crdt.Value, string) {
	if crdt.Compare(y, crdt.Int(0)) == 0 {
		return x, byZero
	}
	if x.Kind() == crdt.KindInt && y.Kind() == crdt.KindInt && y.Int() != -1 {
		return crdt.Int(x.Int() / y.Int()), ""
	}
	a, ok := x.AsDecimal()
	if b, ok2 := y.AsDecimal(); ok && ok2 {
		if q, ok := decimal.Whole(a, b); ok {
			return crdt.Int(q), ""
		}
	}
	return x, overflows
}

// fnNumeric gives a number or a text as a decimal with the places that it has.
func fnNumeric(x, _, _ crdt.Value) (crdt.Value, string) {
	d, ok := x.AsDecimal()
	if !ok && !isNumber(x) {
		return x, noNumber
	}
	return decimalResult(d, ok)
}

func fnQuotient(x, y, _ crdt.Value) (crdt.Value, string) { return divideBy(x, y, decimal.SQLQuotient) }

// divideBy divides two numbers as decimals.
func divideBy(x, y crdt.Value, divide func(a, b crdt.Value) (crdt.Value, bool)) (crdt.Value, string) {
	a, ok := x.AsDecimal()
	b, ok2 := y.AsDecimal()
	switch {
	case !ok || !ok2:
		return x, tooLong
	case decimal.Sign(b) == 0:
		return x, byZero
	}
	return decimalResult(divide(a, b))
}

// fnMean is the float that avg gives, or a decimal from where that has no places left.
func fnMean(sum, count, _ crdt.Value) (crdt.Value, string) {
	if s, n := asFloat(sum), asFloat(count); math.Abs(s) < writtenUnits && n >= 1 {
		return crdt.Float(s / n), ""
	}
	q, reason := fnQuotient(sum, count, crdt.Null())
	if reason == "" && math.Abs(q.NearestFloat()) < writtenUnits {
		a, _ := sum.AsDecimal()
		b, _ := count.AsDecimal()
		q, _ = decimal.Divide(a, b, MaxPlaces) // so that it is rounded only once
		q = crdt.Float(q.NearestFloat())
	}
	return q, reason
}

// checkRound prepares round(x, places).
func checkRound(c *check, call *Node) evaluator {
	if len(call.Args) == 1 {
		return nil
	}
	x := call.Args[0]
	places, written := call.Args[1].written()
	switch {
	case written && !places.IsNull() && (places.Kind() != crdt.KindInt || magnitude(places.Int()) > MaxPlaces):
		c.fail(call.Args[1].At, fmt.Sprintf("a whole number from %d to %d", -MaxPlaces, MaxPlaces), "round to %s places", plain(places))
	case x.Numbers == Decimals && places.Kind() == crdt.KindInt:
		call.Numbers, call.Scale = Decimals, max(int(places.Int()), 0)
	case x.Numbers != Decimals && x.Numbers != Written:
		call.Numbers = x.Numbers
	}
	return fnRoundTo
}

func fnRoundTo(x, places, _ crdt.Value) (crdt.Value, string) {
	return toPlaces(x, places, decimal.Round)
}

// toPlaces keeps the kind of a number. A float is rounded by the digits that it prints, so 2.675 becomes 2.68.
func toPlaces(x, places crdt.Value, round func(crdt.Value, int) (crdt.Value, bool)) (crdt.Value, string) {
	if places = places.Canonical(); places.Kind() != crdt.KindInt || magnitude(places.Int()) > MaxPlaces {
		return x, wrongPlaces
	}
	scale := int(places.Int())
	if x.Kind() == crdt.KindInt {
		scale = min(scale, 0)
	}
	d, ok := round(x, scale)
	switch units, fits := d.Units(); {
	case x.Kind() == crdt.KindDecimal:
		return decimalResult(d, ok)
	case x.Kind() == crdt.KindInt && fits:
		return crdt.Int(units), ""
	case x.Kind() == crdt.KindInt:
		return x, overflows
	case ok:
		return crdt.Float(d.NearestFloat()), ""
	case math.Abs(x.Float()) < 1: // its digits are all far behind the point
		return crdt.Float(0), ""
	}
	return x, "" // or far before it
}
