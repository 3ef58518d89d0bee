package plan

import (
	"slices"

	"github.com/watershed-db/watershed/keyspace"
)

// Isolates reports whether the job's other rows stay right if an edge lacks a row. They do as long as each later stage only lacks the
// rows that are made of it. A sum would be too small instead, and an outer join would give a row without a partner.
func (p *Plan) Isolates(e Edge) bool {
	if to := p.StageAt(e.To); to.IsIndex() {
		e = to.Helps.DrivingEdge()
	}
	spreads := func(next Edge) bool { return next.From == e.To && !p.Isolates(next) }
	return p.keepsApart(e) && !slices.ContainsFunc(p.AllEdges(), spreads)
}

// keepsApart is Isolates for the stage that an edge leads to.
func (p *Plan) keepsApart(e Edge) bool {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	in, join := &to.Inputs[e.Input], to.Join()
	switch {
	case in.Unique != nil || in.Distinct != nil: // another copy would count
		return false
	case to.Selection() == nil: // each group must have a single row
		sameWindow := to.Inherits || (from.Window.Kind == keyspace.Global && to.Window.Kind == keyspace.Global)
		return p.Stays(e) && sameWindow && len(to.Inputs) == 1 && in.Explode == "" && !from.Keys().Named
	case join == nil:
		return true
	case join.Over != nil || join.Range.IsNearest():
		return false
	case join.Kind == Lookup:
		return e.Input != join.Table
	}
	return join.Type == Inner || join.Type == Semi || (join.Type != Full && e.Input == 0)
}
