package expr

import (
	"cmp"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

func isText(v crdt.Value) bool { return v.Kind() == crdt.KindText || v.Kind() == crdt.KindRaw }

func isNumber(v crdt.Value) bool {
	return v.Kind() == crdt.KindInt || v.Kind() == crdt.KindFloat || v.Kind() == crdt.KindDecimal
}

// logic is three-valued && (stop = false) or || (stop = true): null means unknown. The right side is not evaluated if the
// left one decides.
func logic(l, r evalFn, stop bool, f *EvalError) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		x, err := l(rec)
		switch {
		case err != nil:
			return x, err
		case x.Kind() == crdt.KindBool && x.Bool() == stop:
			return x, nil
		case x.Kind() != crdt.KindBool && !x.IsNull():
			return crdt.Value{}, f
		}
		y, err := r(rec)
		switch {
		case err != nil:
			return y, err
		case y.Kind() == crdt.KindBool && y.Bool() == stop:
			return y, nil
		case y.Kind() != crdt.KindBool && !y.IsNull():
			return crdt.Value{}, f
		case x.IsNull():
			return x, nil
		}
		return y, nil
	}
}

// equal compares values of any types.
func equal(x, y crdt.Value) bool {
	if x.Kind() == crdt.KindRaw {
		x, y = y, x
	}
	if y.Kind() == crdt.KindRaw {
		switch x.Kind() {
		case crdt.KindInt, crdt.KindFloat, crdt.KindDecimal:
			n, ok := number(y)
			return ok && crdt.Compare(x, n) == 0
		case crdt.KindBool:
			return x.Bool() && y.Text() == "true" || !x.Bool() && y.Text() == "false"
		case crdt.KindText, crdt.KindRaw:
			return x.Text() == y.Text()
		}
		return false
	}
	return crdt.Compare(x, y) == 0
}

// equalSpelled is the equality of ==: two untyped texts that spell numbers are equal where these are, and
// TRUE and True are true.
func equalSpelled(x, y crdt.Value) bool {
	if x.Kind() == crdt.KindRaw {
		x, y = y, x
	}
	switch {
	case y.Kind() != crdt.KindRaw:
	case x.Kind() == crdt.KindBool:
		b, ok := word(y.Text())
		return ok && b == x.Bool()
	case x.Kind() == crdt.KindRaw && x.Text() != y.Text():
		a, ok := number(x)
		if !ok {
			return false
		}
		b, ok := number(y)
		return ok && crdt.Compare(a, b) == 0
	}
	return equal(x, y)
}

// word returns what a text of an untyped column says as a condition, and whether it says anything: spreadsheets write TRUE,
// Python writes True.
func word(s string) (b, ok bool) {
	switch s {
	case "true", "True", "TRUE":
		return true, true
	case "false", "False", "FALSE":
		return false, true
	}
	return false, false
}

// truth makes a part that is used as a condition accept the words of an untyped column.
func (c *compiler) truth(eval evalFn) evalFn {
	if !c.Scope.Raw {
		return eval
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindRaw {
			if b, ok := word(v.Text()); ok {
				return crdt.Bool(b), err
			}
		}
		return v, err
	}
}

func equality(l, r evalFn, equal func(x, y crdt.Value) bool, negate bool) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		x, err := l(rec)
		if err != nil {
			return x, err
		}
		y, err := r(rec)
		if err != nil {
			return y, err
		}
		return crdt.Bool(equal(x, y) != negate), nil
	}
}

// order compares two numbers or two texts.
func order(x, y crdt.Value) (int, bool) {
	switch {
	case x.Kind() == crdt.KindInt && y.Kind() == crdt.KindInt:
		return cmp.Compare(x.Int(), y.Int()), true
	case isNumber(x) && isNumber(y):
		return crdt.Compare(x, y), true
	case isText(x) && isText(y):
		return strings.Compare(x.Text(), y.Text()), true
	case isNumber(x) && y.Kind() == crdt.KindRaw:
		n, ok := number(y)
		return crdt.Compare(x, n), ok
	case x.Kind() == crdt.KindRaw && isNumber(y):
		n, ok := number(x)
		return crdt.Compare(n, y), ok
	}
	return 0, false
}

// orderSpelled is the order of <: two untyped texts have the order of the numbers that they spell,
// or that of texts if neither spells one. A number and a text have no order, and neither has a number in another notation.
func orderSpelled(x, y crdt.Value) (int, bool) {
	if x.Kind() != crdt.KindRaw || y.Kind() != crdt.KindRaw {
		return order(x, y)
	}
	a, ok := number(x)
	b, ok2 := number(y)
	switch {
	case ok && ok2:
		return crdt.Compare(a, b), true
	case ok || ok2 || x.Elsewhere() || y.Elsewhere():
		return 0, false
	}
	return strings.Compare(x.Text(), y.Text()), true
}

func ordering(l, r evalFn, order func(x, y crdt.Value) (int, bool), op string, f *EvalError) evalFn {
	holds := outcomes[op]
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
		c, ok := order(x, y)
		if !ok {
			return crdt.Value{}, f.of(x, y)
		}
		return crdt.Bool(holds[c+1]), nil
	}
}

func textual(l, r evalFn, test func(string, string) bool, f *EvalError) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		x, err := l(rec)
		if err != nil {
			return x, err
		}
		y, err := r(rec)
		switch {
		case err != nil:
			return y, err
		case x.IsNull() || y.IsNull():
			return crdt.Null(), nil
		case !isText(x) || !isText(y):
			return crdt.Value{}, f
		}
		return crdt.Bool(test(x.Text(), y.Text())), nil
	}
}
