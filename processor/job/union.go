package job

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// isUnion reports whether the members of a stage make it select from several sources without a join.
func isUnion(m map[string]strict.Pair) bool {
	sources := m["sources"]
	if m["join"].Given() || m["fold"].Given() || !sources.Given() || sources.Value.Kind != yaml.SequenceNode || len(sources.Value.Content) < 2 {
		return false
	}
	return m["select"].Given() || slices.ContainsFunc(sources.Value.Content, func(n *yaml.Node) bool { return memberOf(n, "select") != nil })
}

// union reads what is selected of each source: by its own select, or else by the stage's.
func (p *parser) union(common strict.Pair, b *plan.Select) {
	var first []string
	taken, before := p.names, len(p.Errs)
	for i, source := range p.stage.sources {
		what := fmt.Sprintf("%ssources[%d]", p.stage.prefix, i)
		own := memberOf(source.node, "select")
		values := cmp.Or(own, common.Value)
		switch {
		case p.job.Inputs[i].Table:
			p.Fail(source.node, "a stage of its own that selects the table's rows; or a join", "%s is a table, and one of several sources of a select", what)
			return
		case values == nil:
			p.Fail(source.node, selectExpected, "%s lacks \"select\"", what)
			return
		}
		p.names = maps.Clone(taken)
		kept, columns := p.selected(values, source.after)
		names := lists.Map(columns, func(c plan.RowColumn) string { return c.Name })
		switch {
		case len(p.Errs) > before:
			return
		case i == 0:
			first = names
		case !slices.Equal(names, first):
			p.Fail(values, "the names of the first source, in their order: "+strings.Join(first, ", "), "%s selects %s", what, strings.Join(names, ", "))
			return
		}
		b.Kept = append(b.Kept, kept)
	}
	for i, name := range first {
		all := lists.Map(b.Kept, func(values []*expr.Program) *expr.Program { return values[i] })
		if typed := lists.Filter(all, func(value *expr.Program) bool { return expr.Tree(value).Type != expr.Null }); typed != nil {
			all = typed // null fits any column
		}
		b.Gives = append(b.Gives, plan.CommonColumn(name, all))
	}
}

// unionBindings returns what is true of each value of a union, whichever source gives it.
func unionBindings(b *plan.Select) []expr.Binding {
	bindings := make([]expr.Binding, len(b.Gives))
	for _, values := range b.Kept {
		for i, value := range values {
			bindings[i].Type |= expr.Tree(value).Type
			bindings[i].Texts = cmp.Or(bindings[i].Texts, expr.Tree(value).Texts)
		}
	}
	return bindings
}
