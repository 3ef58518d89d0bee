package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/wan/digest"
)

// comparableStages returns those of a generation's later stages that regions can compare, and reports the others as gaps.
func (s *subject) comparableStages(in *watershedv1.AuditRequest, out *report) (list []*subject) {
	for _, e := range s.spec.Plan.Edges() {
		stage := s.spec.Plan.Stages[e.To]
		later := &subject{id: s.id, name: s.name + ", stage " + stage.Label(), shards: s.shards, spec: stage, edge: e.Number,
			cells: stage.Cells(), asked: digest.Everything()}
		if len(stage.Inputs) > 1 {
			later.name += fmt.Sprintf(", source %d", e.Input+1)
		}
		switch {
		case in.GetOrigin() != "": // a later stage has none
		case stage.Computed != nil, stage.Virtual != nil && stage.IsLast(): // it has no slots
		case later.cells.Window.Kind == keyspace.Global:
			out.gap(&watershedv1.AuditGap{Generation: later.name, Reason: "a later stage is compared where its windows are final, and the global window never is"})
		case stage.TTL > 0:
			out.gap(&watershedv1.AuditGap{Generation: later.name, Reason: "a later stage is compared where its windows are final, and with a ttl none is"})
		default:
			later.narrow(in)
			list = append(list, later)
		}
	}
	return list
}

// stageHead says which slots of a later stage are final. Its points are those of all origins: they only show which sources the shard knows.
func (s *snapshot) stageHead() *peerv1.DigestResponse {
	whole := s.held.Generation(s.id)
	g := whole.Stage(whole.Edge(s.edge).To)
	settled := int64(crdt.MinTime)
	if g.Fed() {
		settled = g.Settled(g.Watermark, g.Points())
	}
	return &peerv1.DigestResponse{Node: s.node, Meaning: g.Meaning[:], Horizon: g.Horizon, Settled: settled,
		Points: crdt.AppendFrontier(nil, g.Points()), Passed: crdt.AppendFrontier(nil, nil)}
}

// compareStage compares the slots of a later stage that are final in both regions.
func (a *Auditor) compareStage(ctx context.Context, p part, region crdt.RegionID, out *report) {
	other, err := a.openLeader(ctx, region, p)
	x := &pair{other: other}
	if err == nil {
		defer x.other.close()
		x.own, err = a.openLeader(ctx, a.region.RegionID(), p)
	}
	if err == nil {
		defer x.own.close()
		x.overlap, err = finalInBoth(x.own, x.other)
	}
	if err != nil {
		out.gap(p.gap(string(region), reason(err)))
		return
	}
	if x.overlap.Through < p.asked.Through {
		gap := p.gap(string(region), "a later stage is compared where its windows are final in both regions")
		if x.overlap.Through > crdt.MinTime {
			gap.EndsAfterMs = &x.overlap.Through
		}
		out.gap(gap)
	}
	found, err := x.compare(ctx, p.asked, whole)
	if out.add(p, found, x.own.holder, x.other.holder); err != nil {
		out.gap(p.gap(string(region), reason(err)))
	}
}

// finalInBoth returns the slots in which two copies of a later stage must hold the same bytes.
func finalInBoth(a, b *partCopy) (digest.Range, error) {
	switch {
	case a.head.Meaning != b.head.Meaning:
		return digest.Range{}, digest.ErrMeaning
	case !slices.Equal(a.head.Points.Sources(), b.head.Points.Sources()):
		return digest.Range{}, digest.ErrSources
	}
	return digest.Range{Above: max(a.head.Horizon, b.head.Horizon), Through: min(a.settled, b.settled)}, nil
}

// stageOf returns the stage of a slot that an edge has brought, or with 0 a topic, and its key there.
func stageOf(p *plan.Plan, edge int, stored []byte) (*plan.Stage, []byte) {
	if edge > 0 {
		return p.Stages[p.Edges()[edge-1].To], stored
	}
	if stage, key := p.CutPrefix(stored); stage != nil {
		return stage, key
	}
	return p.First(), stored // the key is damaged
}
