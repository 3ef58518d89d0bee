package expr

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// EachItem is the only name in the expression that each evaluates.
const EachItem = "item"

const eachName = "each"

func prepareEach(c *check, call *Node) evaluator {
	const expected = "an expression of " + EachItem + ", in quotes"
	source, ok := c.literal(call, 1, crdt.KindText, expected)
	if !ok {
		return nil
	}
	program, problem := c.itemProgram(source.Text())
	if problem != nil {
		c.fail(call.Args[1].At, expected, "%s", problem.What)
		return nil
	}
	interrupt := c.job.Interrupt
	return ofList(func(list, _, _ crdt.Value) (crdt.Value, string) {
		if list.IsObject() {
			return list, noList
		}
		var items []crdt.Value
		size := 0
		for item := range list.Items() {
			v, err := program.Eval([]crdt.Value{item})
			if e, ok := errors.AsType[*EvalError](err); (ok && e.Code == Interrupted) || (interrupt != nil && interrupt() != nil) {
				return list, interrupted
			}
			if err != nil {
				return item, badItem
			}
			if size += len(v.Text()); size > MaxValue {
				return list, largeList
			}
			items = append(items, Item(v))
		}
		return boundedList(crdt.ListOf(items...))
	})
}

// itemProgram compiles the second argument of each. That can't call each again, since the costs would multiply.
func (c *check) itemProgram(source string) (*Program, *Problem) {
	const where = "the expression of each"
	if c.Where == where {
		return nil, &Problem{What: "each is called within each"}
	}
	parsed, problem := c.job.Parse(source, where)
	if problem != nil {
		return nil, problem
	}
	bind := func(path []string) (Binding, string) {
		if !slices.Equal(path, []string{EachItem}) {
			return Binding{Type: anything}, "it can name only " + EachItem
		}
		return Binding{Type: anything}, ""
	}
	program, problems := c.job.Check(parsed, Use{Where: where, Scope: Scope{What: "the list", Record: true, Field: bind}, Want: anything})
	if problems != nil {
		return nil, &problems[0]
	}
	return program, nil
}
