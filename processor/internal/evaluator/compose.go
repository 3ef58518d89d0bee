package evaluator

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// composed is an aggregate that has a condition, or takes a list. The others have a shorter way.
type composed struct {
	plan.Aggregate
	takes aggregate.Argument
	arg   int // its place among the input's aggregates
	// condition has the bit of the first composed aggregate with the same Where, so that a record is tested once. It is 0 from the 65th on.
	condition uint64
}

// addComposed adds the aggregate that comes next among the evaluator's.
func (k *Evaluator) addComposed(a plan.Aggregate) {
	c := composed{Aggregate: a, takes: a.Op.Spec().Takes, arg: len(k.ops), condition: 1 << len(k.composed)}
	for _, earlier := range k.composed {
		if a.Where != nil && earlier.Where != nil && a.Where.String() == earlier.Where.String() {
			c.condition = earlier.condition
		}
	}
	k.composed = append(k.composed, c)
}

func isComposed(a plan.Aggregate) bool {
	return a.Where != nil || a.Op.Spec().Takes.Ranks() || a.Arg != nil && expr.Tree(a.Arg).Type&expr.List != 0
}

// compose evaluates the arguments of the composed aggregates. It returns why the record is invalid, or nothing.
func (k *Evaluator) compose(l *Result) (reason string) {
	var tested, held uint64
	for i := range k.composed {
		a := &k.composed[i]
		var err error
		passes := held&a.condition != 0
		if tested&a.condition == 0 {
			passes, err = k.holds(a.Where)
			tested |= a.condition
		}
		v := crdt.Null()
		if passes {
			held |= a.condition
			v, err = k.argument(a)
		}
		if err != nil {
			return k.because(err)
		}
		l.Args[a.arg] = v
	}
	l.Taken = len(k.ops)
	return ""
}

// argument returns what an aggregate takes of the evaluator's row, or null. The bytes of a list are appended to k.lists.
func (k *Evaluator) argument(a *composed) (v crdt.Value, err error) {
	if a.takes.Ranks() {
		return k.entry(a)
	}
	if v, err = k.eval(a.Arg); err != nil {
		return v, err
	}
	return checked(a.Op, a.Arg, v)
}

// checked returns a program's value as an aggregate takes it.
func checked(op crdt.Op, p *expr.Program, v crdt.Value) (crdt.Value, error) {
	taken, err := crdt.Check(op, v)
	switch {
	case err == nil:
		return taken, nil
	case v.Kind() == crdt.KindList && v.DeeperThan(MaxListDepth):
		return taken, tooDeep{expr.Refuse(p, v, err)}
	}
	return taken, expr.Refuse(p, v, err)
}

// MaxListDepth is how deep the lists in a cell can nest. Each stage may put those of the one before into another.
const MaxListDepth = 16

// tooDeep is the error of an argument that exceeds it.
type tooDeep struct{ error }

func (e tooDeep) Unwrap() error { return e.error }

// entry returns the list that an aggregate which ranks takes, or null.
func (k *Evaluator) entry(a *composed) (crdt.Value, error) {
	items := make([]crdt.Value, 0, 3)
	for _, p := range [...]*expr.Program{a.By, a.Arg} {
		if p == nil {
			continue
		}
		v, err := k.eval(p)
		if v.Kind() == crdt.KindBig { // an untyped text spelled it, and no list can hold it
			return crdt.Null(), expr.Refuse(p, v, fmt.Errorf("%w: the aggregate %s does not accept an integer beyond 64 bits", crdt.ErrArgument, a.Op))
		}
		if items = append(items, expr.Item(v)); err != nil || items[0].IsNull() {
			return crdt.Null(), err
		}
	}
	if k.rowNumber > 0 {
		items = append(items, crdt.Int(int64(k.rowNumber)))
	}
	var list crdt.Value
	list, k.lists = crdt.AppendList(k.lists, items...)
	return list, nil
}

func (k *Evaluator) eval(p *expr.Program) (v crdt.Value, err error) {
	v, k.lists, err = expr.EvalInto(k.lists, p, k.row.Values)
	return v, err
}
