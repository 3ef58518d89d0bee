package job

import (
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// aggregators holds the aggregates of crdt's table by name: one for each number of arguments that the name may be called with.
var aggregators = func() map[string][]crdt.Op {
	byName := make(map[string][]crdt.Op)
	for op := crdt.OpRecords; op.Spec().Name != ""; op++ {
		byName[op.String()] = append(byName[op.String()], op)
	}
	return byName
}()

var aggregatorNames = lists.SortedKeys(aggregators)

func isAggregate(name string) bool { return aggregators[name] != nil }

const aggregatesExpected = "names and aggregates such as {requests: count(), fares: sum(fare)}"

func (p *parser) aggregates(n *yaml.Node, what string, s *scope, input int) {
	members := p.Pairs(n, what, aggregatesExpected)
	if n.Kind == yaml.MappingNode && len(n.Content) == 0 {
		p.Fail(n, aggregatesExpected, "%s is empty", what)
	}
	for _, m := range members {
		if len(p.job.windows.Aggregates) == MaxAggregates {
			p.Fail(m.Key, "", "more than %d aggregates", MaxAggregates)
			return
		}
		name := m.Key.Value
		claimed := p.claim(m.Key, "aggregate", name)
		a, ok := p.aggregate(m.Value, what+"."+name, s)
		a.Name, a.Input = name, input
		switch {
		case claimed && ok:
			p.job.windows.Aggregates = append(p.job.windows.Aggregates, a)
			if a.Op == crdt.OpSum && !p.job.Plan.SQLNulls {
				p.expressions.Totals = append(p.expressions.Totals, name)
			}
		case claimed:
			p.wrong = append(p.wrong, name)
		}
	}
}

// aggregate reads an aggregate: a call, or a call with a condition.
func (p *parser) aggregate(n *yaml.Node, what string, s *scope) (plan.Aggregate, bool) {
	if n.Kind != yaml.MappingNode {
		return p.aggregateCall(n, what, s)
	}
	m := p.Fields(n, what, "of", "where")
	of, ok := p.Need(n, m, what, "of", "an aggregate such as sum(fare)")
	if !ok {
		return plan.Aggregate{}, false
	}
	a, ok := p.aggregateCall(of, what+".of", s)
	where, given := p.Need(n, m, what, "where", `a condition such as "fare > 100"`)
	if !given {
		return a, false
	}
	a.Where = p.expression(where, what+".where", s, expr.Bool)
	if a.Op == crdt.OpRecords { // it would count the records that are left out too
		a.Op, a.Arg = crdt.OpCount, expr.True()
	}
	return a, ok && a.Where != nil
}

// aggregateCall reads one call of an aggregate.
func (p *parser) aggregateCall(n *yaml.Node, what string, s *scope) (plan.Aggregate, bool) {
	parsed, ok := p.syntax(n, what)
	if !ok {
		return plan.Aggregate{}, false
	}
	c, problem := readCall(parsed, what)
	if problem != nil {
		p.report(n, *problem)
		return plan.Aggregate{}, false
	}
	a, spec := plan.Aggregate{Op: c.op, Param: c.param}, c.op.Spec()
	use := expr.Use{Where: what, Want: expr.Any | expr.List, Aggregated: true}
	switch spec.Takes {
	case aggregate.Nothing:
		return a, true
	case aggregate.Number:
		use.Want = expr.Number
	}
	a.Arg = p.check(n, c.arg, s, use)
	switch spec.Takes {
	case aggregate.Ordered:
		a.Arg = p.ordered(a.Arg, s)
	case aggregate.Ranked:
		a.By = p.ordered(p.check(n, c.by, s, use), s)
		return a, a.Arg != nil && a.By != nil
	}
	return a, a.Arg != nil
}

// ordered returns the argument of an aggregate that compares it by size, or nil for nil.
func (p *parser) ordered(arg *expr.Program, s *scope) *expr.Program {
	if arg == nil || expr.Tree(arg).Op == expr.Row {
		return arg
	}
	enveloped := s.input != nil && plan.HasImages(s.input.Envelope) || s.other != nil && s.digits
	if s.raw() || enveloped {
		s.computeWith(arg)
	}
	spellsDecimals := enveloped && s.digits && expr.Tree(arg).Type&expr.Number != 0
	// A stored text would outrank every number in max, and lose to each in min.
	if stored := p.job.terms.stored; s.raw() && !stored.TextExtremes || spellsDecimals && !stored.TextDecimals {
		return expr.Spelled(arg)
	}
	return arg
}
