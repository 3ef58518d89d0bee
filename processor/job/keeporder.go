package job

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// keepOrder reads keep_order. It follows the last stage, which may be a hidden one.
func (p *parser) keepOrder(m strict.Pair) {
	if !m.Given() || len(p.Errs) > 0 {
		return
	}
	j := p.job
	switch {
	case j.Plan.Fold != nil || j.Plan.Pipe != nil:
		p.Fail(m.Key, "no "+plan.KeepOrder, "%s is only for a job with select or aggregates", plan.KeepOrder)
		return
	case j.ReadsTable() || (j.selects != nil && plan.HasUnique(j.Inputs)):
		p.Fail(m.Key, "a last stage that selects these rows", "%s can't move the records of a table, or of a source with unique", plan.KeepOrder)
		return
	}
	names := j.columnNames()
	readsTopics := slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return !in.Staged })
	expected := "a list of selected values: " + strings.Join(names, ", ")
	j.Order = new(plan.KeptOrder)
	for _, item := range p.Items(m.Value, plan.KeepOrder, expected) {
		name, ok := p.Text(item, plan.KeepOrder, expected)
		switch i := slices.Index(names, name); {
		case !ok:
		case j.selects != nil && len(j.Key) > 1 && readsTopics:
			p.Fail(item, "[], or rows without a key", "%s names a column, and the key of a topic's rows determines their shards", plan.KeepOrder)
		case i < 0:
			p.Fail(item, expected, "%s: unknown name %q%s", plan.KeepOrder, strict.Shorten(name), strict.DidYouMean(name, names))
		default:
			j.Order.By = append(j.Order.By, i)
		}
	}
}

// columnNames returns the names of the stage's values, followed by those of its key's members.
func (j *draft) columnNames() []string {
	members := j.Key
	if j.selects != nil {
		members = members[:len(members)-1]
	}
	return slices.Concat(lists.Map(j.valueNames(), j.Plan.Outward.Written.NameOf), members)
}
