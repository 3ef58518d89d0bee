package plan

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/keyspace"
)

// A global stage can't tell the rows of open windows from final ones, and its sinks want only the final ones. So queries read a
// preview: a second instance of the stage, which is fed the open windows too. Previews and their edges are numbered after the job's
// own. One that reads topics shares those slots with its original.

// maxOverlap bounds how many windows an event may be in, if all of them are passed on only for queries. Each multiplies the work of later stages.
const maxOverlap = 32

// HidesOpenWindows reports whether queries of a job with some stages need previews, or windows that are passed on ahead.
func HidesOpenWindows(stages []*Stage) bool {
	properties := PropertiesOf(stages)
	for _, to := range stages {
		for _, e := range to.Edges {
			if properties[e.From].WaitsForWindow && (!properties[to.Number].WaitsForWindow || stages[e.From].costlyAhead()) {
				return true
			}
		}
	}
	return false
}

// costlyAhead reports whether the stage has open windows that are worth passing on only if somebody looks at them.
func (s *Stage) costlyAhead() bool {
	w := &s.Window
	return w.Kind == keyspace.Session || (w.Sliced() && s.Selection() == nil && w.Size/w.Every <= maxOverlap)
}

// planPreviews gives a preview to each stage that lacks open windows for the sake of a global one. reachesGlobal is by stage.
func (p *Plan) planPreviews(reachesGlobal []bool) {
	p.previews = nil
	own := len(p.flows)
	for _, s := range p.Stages {
		lacks := func(e Edge) bool {
			return p.PreviewOf(e.From) != nil || (p.Stages[e.From].WaitsForWindow && reachesGlobal[e.To])
		}
		if slices.ContainsFunc(s.Edges, lacks) {
			p.addPreview(s)
		}
	}
	if len(p.flows) > MaxEdges {
		p.previews, p.flows = nil, p.flows[:own]
	}
}

func (p *Plan) addPreview(of *Stage) {
	preview := *of
	preview.original, preview.Number, preview.Edges = of, len(p.Stages)+len(p.previews), nil
	for _, e := range of.Edges {
		from, flow := p.Stages[e.From], p.FlowOf(e.Number)
		if from.WaitsForWindow {
			flow = Flow{Ahead: true, ForQueries: true, OnDemand: from.costlyAhead(), Tick: flow.Tick, Every: DefaultEvery}
		}
		p.flows = append(p.flows, flow)
		e.Number, e.From, e.To = len(p.flows), cmp.Or(p.PreviewOf(e.From), from).Number, preview.Number
		preview.Edges = append(preview.Edges, e)
	}
	p.previews = append(p.previews, &preview)
}

// Previews returns the job's previews, by number. Callers must not change it.
func (p *Plan) Previews() []*Stage { return p.previews }

// PreviewOf returns the preview of a stage, or nil if it has none.
func (p *Plan) PreviewOf(stage int) *Stage {
	for _, s := range p.previews {
		if s.original.Number == stage {
			return s
		}
	}
	return nil
}

// StageAt returns a stage, a preview or a helper by its number.
func (p *Plan) StageAt(number int) *Stage {
	switch {
	case number < len(p.Stages):
		return p.Stages[number]
	case p.helpers != nil:
		return p.helpers[number-len(p.Stages)]
	}
	return p.previews[number-len(p.Stages)]
}

// AllEdges returns the Edges as shards have them, followed by those into previews or helpers.
func (p *Plan) AllEdges() []Edge {
	all := p.withHelpers(p.Edges())
	for _, s := range p.previews {
		all = append(all, s.Edges...)
	}
	return all
}

// Queried returns what a query of a stage reads. With an early sink the stage itself has the open windows.
func (p *Plan) Queried(stage int) *Stage {
	if preview := p.PreviewOf(stage); preview != nil && !p.sendsEarly {
		return preview
	}
	return p.Stages[stage]
}

// WorksForQueries reports whether the job passes on more rows once it has been queried.
func (p *Plan) WorksForQueries() bool {
	return !p.sendsEarly && (p.previews != nil || slices.ContainsFunc(p.flows, func(f Flow) bool { return f.OnDemand }))
}

// IsPreview reports whether only queries read the stage.
func (s *Stage) IsPreview() bool { return s.original != nil && s.Helps == nil }

// Original returns the stage that this one is the preview or a helper of, or else itself.
func (s *Stage) Original() *Stage { return cmp.Or(s.original, s) }
