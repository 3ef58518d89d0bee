package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// maxKeyInName bounds the members of a key that a row's name holds.
const maxKeyInName = 4

// computable returns how the stage's rows can be made without storing them, or nil.
func (j *draft) computable() *plan.Computed {
	if j.number != 1 || len(j.chain) != 2 || j.selects == nil || len(j.Inputs) != 1 || !j.inherits {
		return nil
	}
	first := j.First()
	if j.hasOver() || first.hasOver() || j.ttl > 0 || j.consistent || j.stage().GroupsRows() {
		return nil
	}
	if first.join() != nil {
		return first.computablePairs()
	}
	return j.computablePlaces(first)
}

// computablePairs is computable for the hidden stage after a join. The points tell the earlier pairs of topics, and a lookup's rows have
// the names of its records.
func (j *draft) computablePairs() *plan.Computed {
	join, stage := j.join(), j.stage()
	looksUp := join.Kind == plan.Lookup
	if j.stageName != "" || !stage.OnlyGrows(0) || !(looksUp || stage.OnlyGrows(1)) {
		return nil
	}
	if looksUp {
		return &plan.Computed{Vanishes: join.Type != plan.Left}
	}
	return &plan.Computed{Vanishes: join.Type != plan.Inner && join.Type != plan.Semi}
}

// computablePlaces is computable for a select that explodes a global ranking. A key and a place name each of its rows.
func (j *draft) computablePlaces(first *draft) *plan.Computed {
	in := &j.Inputs[0]
	ranking, ok := lists.Find(first.Aggregates, func(a plan.Aggregate) bool { return a.Name == in.Explode })
	if !ok || ranking.Op.Spec().Parameter != aggregate.LengthTies || ranking.Param.Ties() || first.Window.Kind != keyspace.Global {
		return nil
	}
	if len(first.KeyNames) == 0 || !(keyedBy(in, first.KeyNames) || (len(in.Key) == 0 && first.hasShortKey())) {
		return nil
	}
	return &plan.Computed{Places: ranking.Param.Length(), Vanishes: first.Having != nil || in.Where != nil}
}

// keyedBy reports whether an input's key is just some fields.
func keyedBy(in *plan.Input, names []string) bool {
	return slices.EqualFunc(in.Key, names, func(p *expr.Program, name string) bool {
		f, bare := p.Bare()
		return bare && !in.Fields[f].Item && in.Fields[f].Name == name
	})
}

// hasShortKey reports whether the types of the stage's key make it fit in a name.
func (j *draft) hasShortKey() bool {
	short := func(c plan.RowColumn) bool {
		return c.Type == plan.RowInt || c.Type == plan.RowBool || c.Type == plan.RowTime
	}
	return len(j.KeyNames) <= maxKeyInName && lists.All(j.KeyColumns(), short)
}
