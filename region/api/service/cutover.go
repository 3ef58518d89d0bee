package service

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// prepareCutover keeps the replay of a stateless job from filtering records that its file takes. Retention then only says where it
// begins to read.
func (a replayAsk) prepareCutover(l catalog.Lineage, replay *catalog.Generation) {
	stateless := a.job.Last().Stateless || plan.SwitchesByOffset(a.serving.Plan, a.job)
	if replay.CopyOf != (crdt.GenerationID{}) {
		replay.Seek = l.Serving().Seek
	}
	if !stateless || a.in.FromMs != nil {
		return
	}
	retained := a.start(l)
	a.in = &watershedv1.ReplayRequest{FromMs: new(int64(crdt.MinTime))}
	if ofFile := a.start(l); ofFile < replay.Start {
		replay.CopyOf = crdt.GenerationID{} // a copy would have to go on filtering
		replay.Start, replay.Seek = ofFile, retained
	}
}

// addOffsets fills in what cutovers need of a generation's Extent.
func addOffsets(x *switching.Extent, r *replica.Replica, st *shard.State, g *shard.Generation) {
	if st.AwaitsCutover(g) {
		x.Read = catalog.OffsetsOf(g.Points())
		x.Newest = g.Result().NewestEnd()
	}
	if l := st.Lineage(g); l != nil {
		x.Short = x.Short || g.ShortOf(l.Assignment().Limit(g.ID), st.Members(r.Config())) > 0 || isPredecessor(st, l, g.ID)
		x.Conversions = switching.Conversions(st, r.Config(), g)
	}
}

// isPredecessor reports whether another generation has yet to read records before its cutover, which it evaluates by this one's plan.
// A removed region's records are never read.
func isPredecessor(st *shard.State, l *catalog.Lineage, id crdt.GenerationID) bool {
	for _, part := range l.Generations {
		g := st.Generation(part.ID)
		for ok := true; ok && part.CopyOf != id; { // finds the one among its ancestors that has converted the state
			part, ok = l.Generation(part.CopyOf)
		}
		if g == nil || part.CopyOf != id {
			continue
		}
		if isBeforeCutover(st, g, l.InheritanceOf(part.ID)) {
			return true
		}
	}
	return false
}

// isBeforeCutover reports whether a generation has yet to pass the cutover of its own Inheritance, or of an ancestor's.
func isBeforeCutover(st *shard.State, g *shard.Generation, h catalog.Inheritance) bool {
	for _, c := range h.Copiers { // its copy may yet be lost, and have to be made again
		if (!c.Done || (c.By != c.Origin && !g.Declared(c.Origin))) && !st.Regions().Removed(c.Origin) && !g.Regional() {
			return true
		}
	}
	for source, at := range g.Points() {
		if offset, _ := h.Cutover.Of(source); at.Offset < offset && !st.Regions().Removed(source.Region) {
			return true
		}
	}
	return false
}

// toCutovers converts a job's cutovers for clients.
func toCutovers(l catalog.Lineage) (list []*watershedv1.Cutover) {
	timelines := l.Assignment().Timelines()
	for i, c := range l.Cutovers {
		g, _ := l.Generation(timelines[i+1][0].Generation)
		offsets := lists.Map(c.Offsets, func(at catalog.LogOffset) *watershedv1.SourcePoint {
			return answer.Point(at.Log, crdt.FirstPoint(at.Log, at.Offset))
		})
		list = append(list, &watershedv1.Cutover{Generation: g.Label(), Offsets: offsets})
	}
	return list
}
