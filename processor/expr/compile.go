package expr

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// What operators do with values, so that every replica computes the same:
//
//   - An operator or function over null gives null. But == and != compare null like any value, && and ||
//     are three-valued, ?? and coalesce look for the first that is not null, and in is a chain of ==. Where nulls
//     are SQL's, == and != give null too.
//   - Integers stay integers under + - * % and unary -; a result beyond 64 bits is an error. One float makes the result a
//     float. / divides integers as floats. A result that is NaN or infinite is an error, and so is % of a float.
//   - A decimal beside a decimal, an integer or a float that comes from literals gives a decimal. That is exact, or an error beyond
//     crdt.MaxDecimalDigits, except that / rounds.
//   - An untyped text of a CSV file counts as a number where a number is asked for, and in comparisons with a number or with
//     another untyped text; beside a text proper it is a text. + joins texts where one side is a text proper; two untyped ones
//     are added.
//   - Numbers compare exactly by size, texts by bytes. < <= > >= between other types are an error, == is false.

// compiler turns the tree of one expression into closures.
type compiler struct {
	Use
	sqlNulls     bool
	sqlNumbers   bool
	roundsAtOnce bool             // quotients have no guard places
	exactTotals  bool             // only over a row
	unwritten    map[*Node]evalFn // the microseconds of the calls that give times
}

func (c *compiler) compile(n *Node) evalFn {
	if n.Op == Row {
		return c.row(n).eval
	}
	if !c.roundsAtOnce && n.UsesQuotient() {
		return c.roundedOnce(n)
	}
	return c.copying(n, c.refusingNull(n, c.padded(n, c.part(n, lists.Map(n.Args, c.compile)))))
}

func (c *compiler) refusingNull(n *Node, eval evalFn) evalFn {
	if !n.NullFails {
		return eval
	}
	f := c.fault(n, BadValue, "%s of null", n.Name)
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if err == nil && v.IsNull() {
			return v, f
		}
		return v, err
	}
}

// part compiles a node whose arguments are compiled.
func (c *compiler) part(n *Node, args []evalFn) evalFn {
	switch n.Op {
	case Literal:
		return constant(n.Value)
	case Field:
		return c.field(n)
	case Computed:
		return n.compute
	case Unary:
		if n.Name == "!" {
			return not(c.truth(args[0]), c.fault(n, BadValue, "! of what is neither true nor false"))
		}
		return c.sign(n, args[0])
	case Binary:
		return againstInteger(n, c.binary(n, args[0], args[1]))
	case In:
		return c.in(n, args[0], args[1:])
	case Coalesce:
		return coalesce(args)
	case Conditional:
		return conditional(c.truth(args[0]), args[1], args[2], c.fault(n, BadValue, "the condition of ?: is neither true nor false"))
	case Index:
		return index(args[0], args[1], c.fault(n, BadValue, "an index that is no integer, or of what is no list"))
	case Call:
		if n.Name == decimalName {
			return once(n, c.decimal(n, args[0]))
		}
		if catching[n.Name] != nil {
			return c.catch(n, args[0])
		}
		return c.call(n, args)
	}
	panic(fmt.Sprintf("expr: a checked tree has a node of kind %d", n.Op))
}

func (c *compiler) binary(n *Node, l, r evalFn) evalFn {
	switch op := n.Name; op {
	case "&&", "||":
		return logic(c.truth(l), c.truth(r), op == "||", c.fault(n, BadValue, "%s of what is neither true nor false", op))
	case "==", "!=":
		if c.sqlNulls {
			return equalityOrNull(l, r, equalSpelled, op == "!=")
		}
		return equality(l, r, equalSpelled, op == "!=")
	case "<", "<=", ">", ">=":
		order := orderSpelled
		if x, y := c.unwritten[n.Args[0]], c.unwritten[n.Args[1]]; x != nil && y != nil { // times sort as their microseconds do
			l, r = x, y
		} else if allTimes(n.Args...) {
			order = orderTimes
		}
		return ordering(l, r, order, op, c.fault(n, NoNumber, "%s of values that have no order", op))
	case "contains", "startsWith", "endsWith":
		test := map[string]func(string, string) bool{"contains": strings.Contains, "startsWith": strings.HasPrefix, "endsWith": strings.HasSuffix}[op]
		return textual(l, r, test, c.fault(n, BadValue, "%s of what is no text", op))
	}
	return c.arithmetic(n, l, r)
}

func constant(v crdt.Value) evalFn {
	return func([]crdt.Value) (crdt.Value, error) { return v, nil }
}

func (c *compiler) field(n *Node) evalFn {
	slot, name := n.Slot, n.Name
	tooBig := c.fault(n, OutOfRange, "%s is an integer too big for a float", name)
	eval := func(rec []crdt.Value) (crdt.Value, error) {
		v := rec[slot]
		switch {
		case v.Kind() != crdt.KindBig:
			return v, nil
		case v.IsUnusable():
			return crdt.Value{}, tooBig.unusable(name, v)
		case c.isTotal(n), c.exactTotals:
			if d, ok := crdt.ParseDecimal(v.Text()); ok {
				return d, nil
			}
		}
		return bigToFloat(v, tooBig)
	}
	if n.Texts != nil && !c.Scope.Record { // the row has kept the text, and not that it had no type
		member, notation := eval, *n.Texts
		eval = func(rec []crdt.Value) (crdt.Value, error) {
			v, err := member(rec)
			if v.Kind() == crdt.KindText {
				v = crdt.RawIn(v.Text(), notation)
			}
			return v, err
		}
	}
	return c.Scope.loosen(eval)
}

// bareField is an expression that is a field alone: nothing converts the value, and an integer beyond 64 bits of a record
// is invalid where it is used.
func (s Scope) bareField(slot int, path []string, place string) evalFn {
	if !s.Record {
		return func(rec []crdt.Value) (crdt.Value, error) { return rec[slot], nil }
	}
	name := "the field"
	tooBig := &EvalError{Where: strings.Join(path, "."), At: 1, Reason: "an integer beyond 64 bits", Code: OutOfRange, Place: place}
	if place != "" { // it stands where the name would
		name = tooBig.Where
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v := rec[slot]
		switch {
		case v.Kind() != crdt.KindBig:
			return v, nil
		case v.IsUnusable():
			return crdt.Value{}, tooBig.unusable(name, v)
		}
		return crdt.Value{}, tooBig
	}
}

func not(x evalFn, f *EvalError) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := x(rec)
		switch {
		case err != nil || v.IsNull():
			return v, err
		case v.Kind() != crdt.KindBool:
			return crdt.Value{}, f
		}
		return crdt.Bool(!v.Bool()), nil
	}
}

// conditional is cond ? a : b. A null condition counts as false.
func conditional(cond, a, b evalFn, f *EvalError) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := cond(rec)
		if err != nil {
			return v, err
		}
		switch {
		case v.Kind() == crdt.KindBool && v.Bool():
			return a(rec)
		case v.Kind() == crdt.KindBool || v.Kind() == crdt.KindNull:
			return b(rec)
		}
		return crdt.Value{}, f
	}
}

// coalesce is the first of its parts that is not null; those behind it are not evaluated.
func coalesce(parts []evalFn) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		for _, e := range parts {
			if v, err := e(rec); err != nil || !v.IsNull() {
				return v, err
			}
		}
		return crdt.Null(), nil
	}
}
