package expr

import (
	"math"
	"math/bits"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
)

// sign compiles - or + before a number.
func (c *compiler) sign(n *Node, x evalFn) evalFn {
	f, over := c.fault(n, NoNumber, "%s before what is no number", n.Name), c.fault(n, OutOfRange, "integer overflow in -")
	minus := n.Name == "-"
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := x(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		num, ok := number(v)
		switch {
		case !ok:
			return num, f.of(v)
		case !minus:
			return num, nil
		case num.Kind() == crdt.KindFloat:
			return crdt.Float(-num.Float()), nil
		case num.Kind() == crdt.KindDecimal:
			if num, ok = decimal.Negate(num); !ok {
				return num, over
			}
			return num, nil
		case num.Int() == math.MinInt64:
			return crdt.Value{}, over
		}
		return crdt.Int(-num.Int()), nil
	}
}

func (c *compiler) arithmetic(n *Node, l, r evalFn) evalFn {
	f := &arithmeticFaults{
		types:    c.fault(n, NoNumber, "%s of what is no number", n.Name),
		overflow: c.fault(n, OutOfRange, "integer overflow in %s", n.Name),
		zero:     c.fault(n, ByZero, "%s by zero", n.Name),
		finite:   c.fault(n, OutOfRange, "%s gives no finite number", n.Name),
		long:     c.fault(n, BadValue, "+ makes a text of more than %d bytes", MaxValue),
	}
	op := map[string]operator{"+": add, "-": subtract, "*": multiply, "/": divide, "%": modulo}[n.Name]
	if n.Name == "+" && c.Scope.Digits && !c.Scope.Raw {
		op = joinTexts
	}
	exact := c.decimalOperator(n, op)
	grows := c.isTotal(n) || (c.exactTotals && n.Fields() != nil)
	return func(rec []crdt.Value) (crdt.Value, error) {
		x, err := l(rec)
		if err != nil {
			return x, err
		}
		y, err := r(rec)
		if err != nil {
			return y, err
		}
		if x.IsNull() || y.IsNull() {
			return crdt.Null(), nil
		}
		op := op
		if x.Kind() == crdt.KindDecimal || y.Kind() == crdt.KindDecimal {
			op = exact
		}
		v, err := op(x, y, f)
		if grows && err == f.overflow {
			return exact(x, y, f)
		}
		if err == f.types {
			err = f.types.of(x, y)
		}
		return v, err
	}
}

type arithmeticFaults struct {
	types, overflow, zero, finite, long *EvalError
}

// number returns v as an integer, a float or a decimal, converting an untyped text.
func number(v crdt.Value) (crdt.Value, bool) {
	switch v.Kind() {
	case crdt.KindInt, crdt.KindFloat, crdt.KindDecimal:
		return v, true
	case crdt.KindRaw:
		n, ok := v.Spelled()
		if ok && n.Kind() == crdt.KindBig {
			var err error
			n, err = bigToFloat(n, errTooBig)
			ok = err == nil
		}
		return n, ok
	}
	return crdt.Value{}, false
}

var errTooBig = &EvalError{Reason: "an integer too big for a float"}

// numbers returns both as integers (floats = false) or both as floats.
func numbers(x, y crdt.Value) (a, b crdt.Value, floats, ok bool) {
	if x.Kind() == crdt.KindInt && y.Kind() == crdt.KindInt {
		return x, y, false, true
	}
	a, ok = number(x)
	if !ok {
		return
	}
	b, ok = number(y)
	if !ok || a.Kind() == crdt.KindInt && b.Kind() == crdt.KindInt {
		return
	}
	return crdt.Float(asFloat(a)), crdt.Float(asFloat(b)), true, true
}

// asFloat returns a number as a float, rounded to the nearest.
func asFloat(v crdt.Value) float64 {
	if v.Kind() == crdt.KindFloat {
		return v.Float()
	}
	return v.NearestFloat()
}

func finite(f float64, fault *EvalError) (crdt.Value, error) {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return crdt.Value{}, fault
	}
	return crdt.Float(f), nil
}

func add(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	if x.Kind() == crdt.KindText || y.Kind() == crdt.KindText {
		if !isText(x) || !isText(y) {
			return crdt.Value{}, f.types
		}
		if len(x.Text())+len(y.Text()) > MaxValue {
			return crdt.Value{}, f.long
		}
		return crdt.Text(x.Text() + y.Text()), nil
	}
	x, y, floats, ok := numbers(x, y)
	if !ok {
		return crdt.Value{}, f.types
	}
	if floats {
		return finite(x.Float()+y.Float(), f.finite)
	}
	a, b := x.Int(), y.Int()
	s := a + b
	if (s > a) != (b > 0) && b != 0 {
		return crdt.Value{}, f.overflow
	}
	return crdt.Int(s), nil
}

func subtract(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	x, y, floats, ok := numbers(x, y)
	if !ok {
		return crdt.Value{}, f.types
	}
	if floats {
		return finite(x.Float()-y.Float(), f.finite)
	}
	a, b := x.Int(), y.Int()
	d := a - b
	if (d < a) != (b > 0) && b != 0 {
		return crdt.Value{}, f.overflow
	}
	return crdt.Int(d), nil
}

func multiply(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	x, y, floats, ok := numbers(x, y)
	if !ok {
		return crdt.Value{}, f.types
	}
	if floats {
		return finite(float64(x.Float()*y.Float()), f.finite)
	}
	a, b := x.Int(), y.Int()
	hi, lo := bits.Mul64(magnitude(a), magnitude(b))
	negative := (a < 0) != (b < 0)
	switch {
	case hi != 0 || lo > 1<<63 || lo == 1<<63 && !negative:
		return crdt.Value{}, f.overflow
	case negative:
		return crdt.Int(-int64(lo)), nil
	}
	return crdt.Int(int64(lo)), nil
}

func magnitude(i int64) uint64 {
	if i < 0 {
		return -uint64(i)
	}
	return uint64(i)
}

func divide(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	a, ok := number(x)
	b, ok2 := number(y)
	if !ok || !ok2 {
		return crdt.Value{}, f.types
	}
	d := asFloat(b)
	if d == 0 {
		return crdt.Value{}, f.zero
	}
	return finite(asFloat(a)/d, f.finite)
}

func modulo(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	x, y, floats, ok := numbers(x, y)
	switch {
	case !ok || floats:
		return crdt.Value{}, f.types
	case y.Int() == 0:
		return crdt.Value{}, f.zero
	case y.Int() == -1: // MinInt64 % -1 traps on some machines
		return crdt.Int(0), nil
	}
	return crdt.Int(x.Int() % y.Int()), nil
}

// bigToFloat lets an integer beyond 64 bits enter an expression.
func bigToFloat(v crdt.Value, tooBig *EvalError) (crdt.Value, error) {
	f, err := strconv.ParseFloat(v.Text(), 64)
	if err != nil || math.IsInf(f, 0) {
		return crdt.Value{}, tooBig
	}
	return crdt.Float(f), nil
}
