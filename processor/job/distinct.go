package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// distinct reads the fields by which a source of a window join drops duplicates.
func (p *parser) distinct(m map[string]strict.Pair, what string, s *scope) (fields []*expr.Program) {
	list := m["distinct"]
	if !list.Given() {
		return nil
	}
	p.without(m, "a source with distinct", "an earlier stage that groups its records", "explode", "process", "table", "unique")
	const expected = "a list of fields such as [id, name]"
	for _, item := range p.Items(list.Value, what, expected) {
		name, ok := p.Text(item, "a part of "+what, expected)
		if !ok {
			continue
		}
		if field := p.field(item, name, s); field != nil {
			fields = append(fields, field)
		}
	}
	if len(fields) == 0 && len(p.Errs) == 0 {
		p.Fail(list.Value, expected, "%s is empty", what)
	}
	return fields
}

// distinctStage reads the name under which reads find a source's distinct records.
func (p *parser) distinctStage(m map[string]strict.Pair, what string) string {
	given := m["distinct_stage"]
	if !given.Given() {
		return ""
	}
	if !m["distinct"].Given() {
		p.Fail(given.Value, "distinct beside it", "%s names the distinct records of a source that keeps its duplicates", what)
	}
	name, ok := p.Text(given.Value, what, "a name for --stage")
	isEntry := func(e strict.Pair) bool { return e.Key.Value == name }
	if ok && (slices.ContainsFunc(p.graph.entries, isEntry) || slices.ContainsFunc(p.job.Stages(), hasDistinctStage(name))) {
		p.Fail(given.Value, "another name", "two stages are named %q", strict.Shorten(name))
	}
	return name
}

func hasDistinctStage(name string) func(*draft) bool {
	return func(stage *draft) bool {
		return slices.ContainsFunc(stage.Inputs, func(in plan.Input) bool { return in.DistinctStage == name })
	}
}

// checkDistinct checks that only a window join has sources with distinct, and that it can't tell their duplicates apart.
func (p *parser) checkDistinct() {
	j := p.job
	for i, in := range j.Inputs {
		if in.Distinct == nil || len(p.Errs) > 0 {
			continue
		}
		at := memberOf(p.stage.sources[i].node, "distinct")
		if j.Join() == nil || j.hasOver() || j.Join().Kind != plan.InWindow || j.Window.Kind != keyspace.Tumbling {
			p.Fail(at, "unique; or a stage with these fields as its key", "distinct is only for the sources of a join with a tumbling window")
			continue
		}
		listed := lists.Map(in.Distinct, func(field *expr.Program) string { return expr.Tree(field).Name })
		for _, read := range slices.Concat(in.Key, j.selects.Kept[i]) {
			if f, ok := lists.Find(expr.Tree(read).Fields(), func(f *expr.Node) bool { return !slices.Contains(listed, f.Name) }); ok {
				p.Fail(at, "all fields that key, on and select read", "distinct lacks the field %s, in which duplicates may differ", f.Name)
				break
			}
		}
		if in.DistinctStage != "" && (j.Plan.TTL > 0 || plan.NewGroups(i, &in, j.selects.Kept[i]) == nil) {
			p.Fail(at, "only fields that key, on or select read, a key of plain fields, and no ttl", "the join does not store the rows of the distinct_stage %s", in.DistinctStage)
		}
	}
}
