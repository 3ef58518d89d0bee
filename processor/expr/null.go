package expr

import "github.com/watershed-db/watershed/crdt"

// nullWord names the conversion of an expression that is the word null alone.
const nullWord = "null"

// compares finishes ==, != and in, which give null for a null operand where nulls are SQL's.
func (c *check) compares(n *Node) *Node {
	if !c.job.SQLNulls {
		return n
	}
	for _, arg := range n.Args {
		n.Type |= arg.Type & Null
		if n.Op == Binary && arg.Op == Literal && arg.Value.IsNull() {
			c.fail(n.At, "isnull(x) or !isnull(x)", "%s null is always null with nulls: sql", n.Name)
		}
	}
	return n
}

// equalityOrNull is == or != where nulls are SQL's.
func equalityOrNull(l, r evalFn, equal func(x, y crdt.Value) bool, negate bool) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		x, err := l(rec)
		if err != nil {
			return x, err
		}
		y, err := r(rec)
		if err != nil || x.IsNull() || y.IsNull() {
			return crdt.Null(), err
		}
		return crdt.Bool(equal(x, y) != negate), nil
	}
}

func fnIsNull(x, _, _ crdt.Value) (crdt.Value, string) { return crdt.Bool(x.IsNull()), "" }

func fnSame(x, y, _ crdt.Value) (crdt.Value, string) { return crdt.Bool(equalSpelled(x, y)), "" }

func fnNullIf(x, y, _ crdt.Value) (crdt.Value, string) {
	if equalSpelled(x, y) {
		return crdt.Null(), ""
	}
	return x, ""
}

// prepareExtreme prepares least or greatest.
func prepareExtreme(sign int) func(*check, *Node) evaluator {
	return func(c *check, call *Node) evaluator {
		givesOne(c, call)
		if allTimes(call.Args...) {
			return extreme(sign, orderTimes)
		}
		return extreme(sign, orderSpelled)
	}
}

// extreme returns x unless y compares as sign to it. It skips null.
func extreme(sign int, order func(x, y crdt.Value) (int, bool)) evaluator {
	return func(x, y, _ crdt.Value) (crdt.Value, string) {
		if x.IsNull() {
			return y, ""
		}
		if y.IsNull() {
			return x, ""
		}
		switch c, ok := order(y, x); {
		case !ok:
			return x, noOrder
		case c == sign:
			return y, ""
		}
		return x, ""
	}
}

// givesOne types a call that gives one of its arguments, or null.
func givesOne(_ *check, call *Node) evaluator {
	call.Type, call.Texts = Null, eitherTexts(call.choices()...)
	for _, arg := range call.choices() {
		call.Type |= arg.Type
	}
	return nil
}
