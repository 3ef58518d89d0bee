package expr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// someFunction is what a message asks for, since there are too many to list.
const someFunction = "a function of docs/reference/expressions.md"

// ofFieldMicros are the functions for which the time of a field must have its microseconds.
var ofFieldMicros = []string{"timestamp_us", "micros", "fit_time"}

// typeOf returns what the function takes as an argument.
func (f function) typeOf(argument int) Type { return f.takes[min(argument, len(f.takes)-1)] }

func (c *check) call(at int, n *ast.CallNode) *Node {
	id, ok := n.Callee.(*ast.IdentifierNode)
	if !ok {
		return c.fail(at, someFunction, "a call of what is no function")
	}
	name, given := id.Value, len(n.Arguments)
	if given > MaxArguments {
		return c.fail(at, fmt.Sprintf("at most %d arguments", MaxArguments), "%s with %d arguments", strict.Shorten(name), given)
	}
	if name == coalesceName {
		if given < 1 {
			return c.fail(at, coalesceUsage, "coalesce with %d arguments", given)
		}
		return firstOf(at, name, lists.Map(n.Arguments, c.node))
	}
	f, ok := functions[name]
	switch {
	case !ok:
		return c.unknownFunction(at, name)
	case given < len(f.takes)-f.optional || given > len(f.takes) && !f.folds:
		return c.fail(at, f.usage, "%s with %d arguments", name, given)
	}
	if name == decimalName || name == numericName {
		c.exact = append(c.exact, exactParts(n.Arguments[0])...)
	}
	return c.apply(at, name, lists.Map(n.Arguments, c.node)...)
}

func (c *check) unknownFunction(at int, name string) *Node {
	expected, hint := someFunction, strict.DidYouMean(name, Functions)
	if c.job.IsAggregate(name) {
		hint = ", an aggregate: those stand alone, under aggregates"
	} else if hint == "" {
		expected += ", or " + oddName
	}
	return c.fail(at, expected, "unknown function %q%s", strict.Shorten(name), hint)
}

// apply returns the call of a function with as many arguments as it takes.
func (c *check) apply(at int, name string, args ...*Node) *Node {
	f := functions[name]
	c.job.ReadsMicros = c.job.ReadsMicros || slices.Contains(ofFieldMicros, name)
	if name == copiedName {
		args[0].Copies = true
		return args[0]
	}
	out := &Node{Op: Call, Type: f.gives, Numbers: f.numbers, Time: f.time, At: at, Name: name, Args: args, evaluate: f.evaluate}
	for i, arg := range args {
		c.want(arg, f.typeOf(i), "argument "+strconv.Itoa(i+1)+" of "+name)
		if f.typeOf(i) == moment {
			c.takesTime(out, arg)
		}
		if !f.nulls {
			out.Type |= arg.Type & Null
		}
	}
	if f.prepare != nil {
		if evaluate := f.prepare(c, out); evaluate != nil {
			out.evaluate = evaluate
		}
	}
	if f.nulls || f.gives&Null != 0 { // its null is an answer
		return out
	}
	return c.passesNull(out)
}

// literal returns an argument of a call that must be written as a value of one kind. what describes that value. It reports whether the
// call has such an argument; one that is left out is no problem.
func (c *check) literal(call *Node, argument int, kind crdt.Kind, what string) (crdt.Value, bool) {
	if argument >= len(call.Args) {
		return crdt.Value{}, false
	}
	arg := call.Args[argument]
	v, _ := arg.written()
	if v.Kind() != kind {
		c.fail(arg.At, what, "argument %d of %s must be written out", argument+1, call.Name)
	}
	return v, v.Kind() == kind
}

// written returns the value of a literal, or of an integer behind a minus, and whether the part is one of these.
func (n *Node) written() (crdt.Value, bool) {
	if n.Op == Unary && n.Name == "-" && n.Args[0].Value.Kind() == crdt.KindInt {
		return crdt.Int(-n.Args[0].Value.Int()), true
	}
	return n.Value, n.Op == Literal
}

// maxConstant bounds the bytes of a result that once keeps. A few literals can make megabytes, and a file has room for thousands of calls.
const maxConstant = 256

// once evaluates a call of literals when it is compiled. One that fails, or gives a long result, is evaluated for each record.
func once(n *Node, eval evalFn) evalFn {
	if lists.All(n.Args, func(arg *Node) bool { return arg.Op == Literal }) {
		if v, err := eval(nil); err == nil && len(v.Text()) <= maxConstant {
			return constant(v)
		}
	}
	return eval
}

// call evaluates the arguments in order, up to the first that fails or makes the result null, and then the function. at has the
// place of its errors.
func call(n *Node, evals []evalFn, at *EvalError) evalFn {
	f, evaluate := functions[n.Name], n.evaluate
	fault := func(code Code, reason string) *EvalError {
		return &EvalError{node: at.node, Where: at.Where, At: at.At, Reason: cmp.Or(f.subject, n.Name) + " " + reason, Code: code, Place: at.Place}
	}
	faults := make(map[string]*EvalError)
	for _, reason := range functionReasons {
		faults[reason] = fault(functionCodes[reason], reason)
		faults[reason].outsideDomain = slices.Contains(outsideDomain, reason)
		faults[reason].tooLarge = slices.Contains(sizeLimits, reason)
	}
	args := make([]evalFn, len(evals))
	for i, eval := range evals {
		code := BadValue
		if f.typeOf(i) == Number {
			code = NoNumber
		}
		args[i] = converting(eval, f.typeOf(i), fault(code, "takes "+f.typeOf(i).String()))
	}
	apply := func(x, y, z crdt.Value) (crdt.Value, error) {
		v, reason := evaluate(x, y, z)
		if reason != "" {
			return crdt.Value{}, faults[reason].of(x)
		}
		return v, nil
	}
	nulls := f.nulls
	if f.folds {
		return folded(args, nulls, apply)
	}
	args = args[:min(len(args), 3)] // the others are literals, which prepare has read
	return func(rec []crdt.Value) (crdt.Value, error) {
		var values [3]crdt.Value
		for i, arg := range args {
			v, err := arg(rec)
			if err != nil || v.IsNull() && !nulls {
				return v, err
			}
			values[i] = v
		}
		return apply(values[0], values[1], values[2])
	}
}

// converting evaluates an argument as a value of a type that its function takes, or as null. A function that takes null takes
// every value as it is.
func converting(eval evalFn, takes Type, wrong *EvalError) evalFn {
	if takes&Null != 0 || takes == moment {
		return eval
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		arg, ok := argument(v, takes)
		if !ok {
			return arg, wrong.of(v)
		}
		return arg, nil
	}
}

// folded applies a function to its arguments two by two from the left. One that takes nulls begins with null.
func folded(args []evalFn, nulls bool, apply func(x, y, z crdt.Value) (crdt.Value, error)) evalFn {
	return func(rec []crdt.Value) (out crdt.Value, _ error) {
		for i, arg := range args {
			v, err := arg(rec)
			if err != nil || v.IsNull() && !nulls {
				return v, err
			}
			if i > 0 || nulls {
				if v, err = apply(out, v, crdt.Null()); err != nil {
					return v, err
				}
			}
			out = v
		}
		return out, nil
	}
}
