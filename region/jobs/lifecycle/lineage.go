package lifecycle

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// LineageMessage converts a Lineage for clients.
func LineageMessage(l catalog.Lineage) *watershedv1.Lineage {
	out := &watershedv1.Lineage{Job: l.Job, Id: l.At[:], Held: l.Hold != nil, Cutovers: toCutovers(l), Rescale: toRescale(l)}
	for _, g := range l.Generations {
		x := &watershedv1.Generation{Name: g.Label(), Id: g.ID[:], KeepUntilMs: g.KeepUntil, State: StateOf(l, g)}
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

// StateOf returns what Generation.state says.
func StateOf(l catalog.Lineage, g catalog.Generation) string {
	replay, replays := l.Replay()
	replays = replays && replay.ID == g.ID
	replaced := g.ID != l.Serving().ID && !replays
	switch {
	case replaced && g.StoppedForGood():
		return "retired"
	case g.Rate == 0:
		return "paused"
	case replaced:
		return "replaced"
	case replays:
		return "replaying"
	}
	return "running"
}

// toCutovers converts a job's cutovers for clients.
func toCutovers(l catalog.Lineage) (list []*watershedv1.Cutover) {
	timelines := l.Assignment().Timelines()
	for i, c := range l.Cutovers {
		g, _ := l.Generation(timelines[i+1][0].Generation)
		offsets := lists.Map(c.Offsets, func(at catalog.LogOffset) *watershedv1.SourcePoint {
			return apivalue.Point(at.Log, crdt.FirstPoint(at.Log, at.Offset))
		})
		list = append(list, &watershedv1.Cutover{Generation: g.Label(), Offsets: offsets})
	}
	return list
}

// toRescale converts a job's latest rescale for clients.
func toRescale(l catalog.Lineage) *watershedv1.Rescale {
	r := l.Rescale
	if r == nil {
		return nil
	}
	g, _ := l.Generation(r.To)
	out := &watershedv1.Rescale{
		From: uint32(r.FromShards.Count), To: uint32(r.ToShards.Count), Phase: r.Phase.String(), Generation: g.Label(),
		Reason: r.Reason, WaitsFor: r.WaitsFor, Failure: r.Failure, BeganMs: r.BeganAt, EndedMs: r.EndedAt,
	}
	if r.Stopped() {
		out.Phase = "switching"
	} else if r.Pending() && !r.Copies() {
		out.Phase = "replaying"
	}
	return out
}
