package service

import (
	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// lifecycleService changes jobs that run.
type lifecycleService struct {
	watershedv1.UnimplementedLifecycleServiceServer
	*Server
}

// toLineage converts a Lineage for clients.
func toLineage(l catalog.Lineage) *watershedv1.Lineage {
	out := &watershedv1.Lineage{Job: l.Job, Id: l.At[:], Held: l.Hold != nil, Cutovers: toCutovers(l), Rescale: toRescale(l)}
	for _, g := range l.Generations {
		x := &watershedv1.Generation{Name: g.Label(), Id: g.ID[:], KeepUntilMs: g.KeepUntil, State: stateOf(l, g)}
		if g.Rate != catalog.Unlimited {
			x.Rate = &g.Rate
		}
		if g.Start != crdt.MinTime {
			x.StartMs = &g.Start
		}
		out.Generations = append(out.Generations, x)
	}
	for _, s := range l.Assignment().Outline() {
		g, _ := l.Generation(s.Generation)
		out.Timeline = append(out.Timeline, &watershedv1.Segment{AfterMs: s.After, Generation: g.Label()})
	}
	for _, d := range l.Dropped {
		out.Dropped = append(out.Dropped, &watershedv1.DroppedHistory{Region: string(d.Region), Generation: d.Label})
	}
	return out
}
