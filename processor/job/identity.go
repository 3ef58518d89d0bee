package job

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// identity reads the member of that name. It follows the last stage, which may be a hidden one, and its properties.
func (p *parser) identity(m strict.Pair) {
	if !m.Given() || len(p.Errs) > 0 {
		return
	}
	const what = plan.IdentityMember
	j := p.job
	staged := lists.All(j.Inputs, func(in plan.Input) bool { return in.Staged })
	if j.selects == nil || !staged || j.Window.Kind == keyspace.Global || j.Properties.Stateless {
		p.Fail(m.Key, "no "+what, "%s is only for a select whose rows go by event time after a deduplication", what)
		return
	}
	members := p.Fields(m.Value, what, "columns", "within")
	names := j.columnNames()
	expected := "a list of selected values: " + strings.Join(names, ", ")
	columns, ok := p.Need(m.Value, members, what, "columns", expected)
	if !ok {
		return
	}
	j.Identity = new(plan.Identity)
	p.duration(&j.Identity.Within, members["within"], what+".within", 1)
	for _, item := range p.Items(columns, what+".columns", expected) {
		name, ok := p.Text(item, what+".columns", expected)
		if i := slices.Index(names, name); ok && i < 0 {
			p.Fail(item, expected, "%s: unknown name %q%s", what, strict.Shorten(name), strict.DidYouMean(name, names))
		} else if ok {
			j.Identity.By = append(j.Identity.By, i)
		}
	}
	if len(p.Errs) == 0 && j.Identity.By == nil {
		p.Fail(columns, expected, "%s.columns is empty", what)
	}
}
