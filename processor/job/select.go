package job

import (
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// maxSelected bounds the values of a select.
const maxSelected = 256

const selectExpected = `names and expressions such as {id: order_id, net: "price - tax"}`

// selection reads select, and the join that it may be over.
func (p *parser) selection(n *yaml.Node, m map[string]strict.Pair) {
	b := new(plan.Select)
	p.job.selectBy(b)
	p.job.Key = append(p.job.Key, plan.RowMember)
	if p.stage.unites {
		p.union(m["select"], b)
		return
	}
	values, ok := p.Need(n, m, p.stage.what, "select", selectExpected)
	switch sources := p.stage.sources; {
	case p.stage.over:
		p.over(m, values, b)
	case p.stage.joins:
		p.join(m["join"], values, b)
	case ok && len(sources) == 1:
		b.Kept = make([][]*expr.Program, 1)
		b.Kept[0], b.Gives = p.selected(values, sources[0].after)
	}
}

// selected reads the members of select.
func (p *parser) selected(n *yaml.Node, s *scope) (values []*expr.Program, columns []plan.RowColumn) {
	what := p.stage.prefix + "select"
	if n.Kind == yaml.MappingNode && len(n.Content) == 0 && p.job.Plan.Pipe != nil {
		p.Fail(n, selectExpected, "%s is empty", what)
	}
	for i, member := range p.Pairs(n, what, selectExpected) {
		if i == maxSelected {
			p.Fail(member.Key, "", "%s has more than %d values", what, maxSelected)
			break
		}
		name := member.Key.Value
		claimed := p.claim(member.Key, "selected value", name)
		if value := p.expression(member.Value, what+"."+name, s, expr.Any|expr.List); claimed && value != nil {
			values, columns = append(values, value), append(columns, plan.ColumnOf(name, value))
		}
	}
	return values, columns
}

// pipeSelect reads the select of a pipe.
func (p *parser) pipeSelect(m map[string]strict.Pair, s *scope) {
	p.without(m, "a pipe with select", "either select, or process and keep", "process", "keep")
	p.job.Plan.Pipe.Select, p.job.Plan.Pipe.Gives = p.selected(m["select"].Value, s)
}

// hiddenStage adds the stage that keeps the rows of a last join, with the same key and values. at is the join.
func (p *parser) hiddenStage(at *yaml.Node) {
	if len(p.Errs) > 0 {
		return
	}
	joined := p.job
	p.nextStage()
	p.stage.last, p.stage.selects = true, true
	s, _ := p.addEdge(joined.Number, 0)
	s.digits = false // it only copies
	column := func(name string) *expr.Program {
		prog, _ := expr.Named([]string{name}, s.forExpressions())
		return prog
	}
	keys := joined.Key[:len(joined.Key)-1]
	p.addInput(at, plan.Input{Staged: true, MaxFuture: plan.NoMaxFuture, MaxPast: plan.NoMaxFuture, Key: lists.Map(keys, column), Keyless: len(keys) == 0}, s, s)
	j := p.job
	j.Key = joined.Key
	j.selectBy(&plan.Select{Kept: [][]*expr.Program{lists.Map(joined.valueNames(), column)}, Gives: joined.selects.Gives})
	j.Window = p.passedWindow(joined)
	j.Inherits = true
	j.Trigger = joined.Trigger
	j.prompted, j.EachChange = joined.prompted, joined.EachChange
	p.closeInputs()
}
