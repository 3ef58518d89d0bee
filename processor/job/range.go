package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

const rangeExpected = "a value of one source and bounds of the other, such as {of: a.x, from: b.low, below: b.high}"

// joinRange reads the range of a join, and has both sources sorted for it. s is the scope of the pair.
func (p *parser) joinRange(at strict.Pair, join *plan.Join, s *scope, pair *pairScope) {
	what := p.stage.prefix + "join.range"
	m := p.Fields(at.Value, what, "of", "from", "above", "to", "below", "single", "nearest")
	of, ok := p.Need(at.Value, m, what, "of", rangeExpected)
	if !ok || !p.canSort(at.Key, what, join) {
		return
	}
	r := &plan.Range{Single: p.flag(m["single"], what+".single"), Nearest: p.flag(m["nearest"], what+".nearest")}
	r.Of, r.Points = p.rangeOperand(of, what+".of", s, pair)
	bound := func(name, open string) (b plan.Bound) {
		if m[open].Given() {
			p.without(m, "a range with "+open, "either "+name+" or "+open, name)
			name, b.Open = open, true
		}
		if !m[name].Given() {
			return b
		}
		var input int
		b.Value, input = p.rangeOperand(m[name].Value, what+"."+name, s, pair)
		if len(p.Errs) == 0 && input == r.Points {
			p.Fail(m[name].Value, rangeExpected, "%s.%s reads the same source as of", what, name)
		}
		return b
	}
	r.Low, r.High = bound("from", "above"), bound("to", "below")
	if len(p.Errs) == 0 && r.Low.Value == nil && r.High.Value == nil {
		p.Fail(at.Value, rangeExpected, "%s has no bound", what)
	}
	if len(p.Errs) == 0 && r.Nearest && (r.Points != 1 || r.Single || join.Type == plan.Full || (r.Low.Value != nil && r.High.Value != nil)) {
		p.Fail(m["nearest"].Key, "a value of the second source and one bound of the first, such as {of: b.x, to: a.x, nearest: true}; no single, and no full join",
			"%s.nearest does not suit this join", what)
	}
	join.Range = r
	p.job.Inputs[r.Points].Sort = r.SortPoints
	p.job.Inputs[1-r.Points].Sort = r.SortBounds
}

// canSort reports whether a join's sources can be stored in any order, and says what is wrong if not.
func (p *parser) canSort(at *yaml.Node, what string, join *plan.Join) bool {
	switch {
	case p.job.readsTopics():
		p.Fail(at, "a stage that selects from the topic; or the condition in on", "%s sorts the rows of stages, but a source is a topic", what)
	case join.Kind != plan.InWindow || (p.job.Window.Kind != keyspace.Global && !p.job.readsGlobal()):
		p.Fail(at, "window: {global: true}; or the condition in on", "%s is only for a global join", what)
	default:
		return true
	}
	return false
}

// rangeOperand reads an expression over one source, and returns which one that is.
func (p *parser) rangeOperand(n *yaml.Node, what string, s *scope, pair *pairScope) (_ *expr.Program, input int) {
	program := p.expression(n, what, s, expr.Number|expr.Text)
	if len(p.Errs) > 0 {
		return nil, 0
	}
	tree := expr.Tree(program)
	reads := func(input int) bool {
		return slices.ContainsFunc(tree.Fields(), func(f *expr.Node) bool { return pair.sideOf(f.Path) == input })
	}
	switch {
	case reads(0) == reads(1):
		p.Fail(n, rangeExpected, "%s must read exactly one source", what)
	case tree.Time:
		p.Fail(n, "a number, such as micros(...)", "%s is a time, whose text does not sort well", what)
	case tree.Texts != nil:
		p.Fail(n, "a declared column, or a conversion such as int(...)", "%s has no type, so it may be a number or a text", what)
	case reads(1):
		return program, 1
	}
	return program, 0
}
