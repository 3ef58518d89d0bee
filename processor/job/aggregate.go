package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/strict"
)

// aggregators holds the aggregates of crdt's table by name: one for each number of arguments that the name may be called with.
var aggregators = func() map[string][]crdt.Op {
	byName := make(map[string][]crdt.Op)
	for op := crdt.OpRecords; op.Spec().Name != ""; op++ {
		byName[op.String()] = append(byName[op.String()], op)
	}
	return byName
}()

var aggregatorNames = slices.Sorted(maps.Keys(aggregators))

// reserved lists the aggregates of other systems that a job file is told are not supported yet, unless crdt's table has the name.
var reserved = map[string]struct {
	least, most int // arguments
	usage       string
}{
	"approx_distinct": {1, 1, "approx_distinct(x)"},
	"quantile":        {2, 2, "quantile(x, 0.99)"},
	"topk":            {2, 2, "topk(x, n)"},
	"argmax":          {2, maxArguments, "argmax(v, x...)"},
	"argmin":          {2, maxArguments, "argmin(v, x...)"},
	"collect":         {2, 2, "collect(x, n)"},
}

func isAggregate(name string) bool {
	_, ok := reserved[name]
	return ok || aggregators[name] != nil
}

const aggregatesExpected = "names and aggregates such as {requests: count(), fares: sum(fare)}"

func (p *parser) aggregates(n *yaml.Node, what string, s *scope, input int) {
	members := p.Pairs(n, what, aggregatesExpected)
	if n.Kind == yaml.MappingNode && len(n.Content) == 0 {
		p.Fail(n, aggregatesExpected, "%s is empty", what)
	}
	for _, m := range members {
		if len(p.job.Aggregates) == MaxAggregates {
			p.Fail(m.Key, "", "more than %d aggregates", MaxAggregates)
			return
		}
		name := m.Key.Value
		claimed := p.claim(m.Key, "aggregate", name, memberName)
		a, ok := p.aggregate(m.Value, what+"."+name, s)
		a.Name, a.Input = name, input
		switch {
		case claimed && ok:
			p.job.Aggregates = append(p.job.Aggregates, a)
		case claimed:
			p.wrong = append(p.wrong, name)
		}
	}
}

// aggregate reads one call of an aggregate.
func (p *parser) aggregate(n *yaml.Node, what string, s *scope) (Aggregate, bool) {
	tree, ok := p.tree(n, what)
	if !ok {
		return Aggregate{}, false
	}
	c := &compiler{p: p, at: n, what: what, s: s, v: p.job.versions, uses: make(map[string]bool)}
	op, arguments, ok := c.aggregateCall(tree)
	if !ok {
		return Aggregate{}, false
	}
	spec := op.Spec()
	pin := Pinned{spec.Pin(), c.v.of(spec.Pin())}
	switch {
	case pin.Version == 0:
		c.fail(tree, "a newer format in force (watershed upgrade)", "aggregate %s is newer than the job's versions", op)
		return Aggregate{}, false
	case spec.Takes == aggregate.Nothing:
		return Aggregate{Op: op}, true
	}
	want := anyType
	if spec.Takes == aggregate.Number {
		want = numberType
	}
	arg, typ := c.program(arguments[0], n.Value, want)
	if arg == nil || spec.Takes != aggregate.Ordered {
		return Aggregate{Op: op, Arg: arg}, arg != nil
	}
	if s.raw() && pin.Format() > 1 { // the first format compares untyped texts as texts
		arg.eval = spelled(arg.eval, n.Value)
		s.compute(c.fields...)
	}
	if s.input != nil && s.input.Envelope != NoEnvelope {
		if s.compute(c.fields...); s.digits && typ&numberType != 0 {
			arg.eval = spelled(arg.eval, n.Value)
		}
	}
	return Aggregate{Op: op, Arg: arg}, true
}

// aggregateCall returns the aggregate that an expression calls, and its arguments.
func (c *compiler) aggregateCall(tree ast.Node) (crdt.Op, []ast.Node, bool) {
	one := "one of " + strings.Join(aggregatorNames, ", ")
	call, ok := tree.(*ast.CallNode)
	if !ok {
		c.fail(tree, "an aggregate such as sum(fare): "+one, "%s is no call of an aggregate", c.what)
		return 0, nil, false
	}
	id, ok := call.Callee.(*ast.IdentifierNode)
	if !ok {
		c.fail(tree, one, "%s is no call of an aggregate", c.what)
		return 0, nil, false
	}
	name, given := id.Value, len(call.Arguments)
	var usages []string
	for _, op := range aggregators[name] {
		takes, usage := 1, name+"(x)"
		if op.Spec().Takes == aggregate.Nothing {
			takes, usage = 0, name+"()"
		}
		if given == takes {
			return op, call.Arguments, true
		}
		usages = append(usages, usage)
	}
	switch later, ok := reserved[name]; {
	case usages != nil:
		c.fail(tree, strings.Join(usages, " or "), "%s with %d arguments", name, given)
	case !ok:
		c.fail(tree, one, "unknown aggregate %q%s", strict.Shorten(name), strict.DidYouMean(name, aggregatorNames))
	case given < later.least || given > later.most:
		c.fail(tree, later.usage, "%s with %d arguments", name, given)
	default:
		c.fail(tree, one, "aggregate %s is not supported yet", name)
		for _, arg := range call.Arguments {
			c.node(arg)
		}
	}
	return 0, nil, false
}

// spelled converts an untyped text that spells a number, and leaves other values alone. A text that is a number only in
// another notation is not a valid argument for the aggregate what.
func spelled(eval evalFn, what string) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindRaw {
			if n, ok := v.Spelled(); ok {
				return n, err
			}
			if v.Elsewhere() {
				_, err := crdt.ParseNumber(v.Text())
				return v, fmt.Errorf("%s: %w: %w", what, crdt.ErrArgument, err)
			}
		}
		return v, err
	}
}
