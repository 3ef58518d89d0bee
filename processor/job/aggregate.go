package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/expr"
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
	"argmax":          {2, expr.MaxArguments, "argmax(v, x...)"},
	"argmin":          {2, expr.MaxArguments, "argmin(v, x...)"},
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
	call, ok := p.syntax(n, what)
	if !ok {
		return Aggregate{}, false
	}
	op, arguments, problems := p.aggregateCall(call, what, s)
	if problems != nil {
		p.report(n, problems...)
		return Aggregate{}, false
	}
	spec := op.Spec()
	pin := Pinned{spec.Pin(), p.job.versions.of(spec.Pin())}
	switch {
	case pin.Version == 0:
		p.report(n, expr.Problem{At: call.At(), What: fmt.Sprintf("aggregate %s is newer than the job's versions", op),
			Expected: "a newer format in force (watershed upgrade)"})
		return Aggregate{}, false
	case spec.Takes == aggregate.Nothing:
		return Aggregate{Op: op}, true
	}
	want := expr.Any
	if spec.Takes == aggregate.Number {
		want = expr.Number
	}
	arg := p.check(n, arguments[0], s, expr.Use{Where: what, Want: want})
	if arg == nil || spec.Takes != aggregate.Ordered {
		return Aggregate{Op: op, Arg: arg}, arg != nil
	}
	untyped := s.raw() && pin.Format() > 1 // the first format compares untyped texts as texts
	enveloped := s.input != nil && s.input.Envelope != NoEnvelope
	if untyped || enveloped {
		s.computeWith(arg)
	}
	if untyped || enveloped && s.digits && expr.Tree(arg).Type&expr.Number != 0 {
		arg = expr.Spelled(arg)
	}
	return Aggregate{Op: op, Arg: arg}, true
}

// aggregateCall returns the aggregate that an expression calls and its arguments, or what is wrong.
func (p *parser) aggregateCall(call expr.Parsed, what string, s *scope) (crdt.Op, []expr.Parsed, []expr.Problem) {
	fail := func(expected, format string, args ...any) []expr.Problem {
		return []expr.Problem{{At: call.At(), What: fmt.Sprintf(format, args...), Expected: expected}}
	}
	one := "one of " + strings.Join(aggregatorNames, ", ")
	name, arguments, ok := call.Call()
	if !ok {
		return 0, nil, fail("an aggregate such as sum(fare): "+one, "%s is no call of an aggregate", what)
	}
	given := len(arguments)
	var usages []string
	for _, op := range aggregators[name] {
		takes, usage := 1, name+"(x)"
		if op.Spec().Takes == aggregate.Nothing {
			takes, usage = 0, name+"()"
		}
		if given == takes {
			return op, arguments, nil
		}
		usages = append(usages, usage)
	}
	switch later, ok := reserved[name]; {
	case name == "":
		return 0, nil, fail(one, "%s is no call of an aggregate", what)
	case usages != nil:
		return 0, nil, fail(strings.Join(usages, " or "), "%s with %d arguments", name, given)
	case !ok:
		return 0, nil, fail(one, "unknown aggregate %q%s", strict.Shorten(name), strict.DidYouMean(name, aggregatorNames))
	case given < later.least || given > later.most:
		return 0, nil, fail(later.usage, "%s with %d arguments", name, given)
	}
	problems := fail(one, "aggregate %s is not supported yet", name)
	for _, arg := range arguments {
		_, more := p.expressions.Check(arg, expr.Use{Where: what, Scope: s.forExpressions(), Want: expr.Any})
		problems = append(problems, more...)
	}
	return 0, nil, problems[:min(len(problems), expr.MaxProblems)]
}
