// Package barrier decides whether one region's sink has all that another region's had at some moment. It is pure.
//
// The first region notes, for each shard, its source offsets and the cursors of its outboxes. The second one passes the barrier stage
// by stage: once a stage has its input on all shards, each of its outboxes must send the changes up to then, and reach the noted
// cursor. Nothing is added to the Raft log, and a shard without changes passes at once.
package barrier

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Note returns how far a shard has got with the rows of a sink.
func Note(st *shard.State, sink *shard.OutletView) *mirrorv1.NoteResponse {
	g := sink.Generation
	out := &mirrorv1.NoteResponse{Progress: &mirrorv1.Progress{Lineage: lineage(st, g), Expired: expired(g)}}
	if g.Plan.Consistent {
		out.Progress.Expired, out.Progress.ExpiredInCut = g.CutTimes().Latest(), expired(g)
	}
	for _, origin := range g.Origins() {
		for at := range g.Sources(origin) {
			s := at.Source
			out.Sources = append(out.Sources, &mirrorv1.Source{
				Input: uint32(s.Input), Region: string(s.Region), Topic: s.Topic, Partition: s.Partition, Incarnation: s.Incarnation,
			})
			out.Progress.Offsets = append(out.Progress.Offsets, at.Point.Offset)
		}
	}
	for outlet, box := range g.Feeders() {
		if !g.Plan.StageAt(g.Edge(box.Feeds).To).IsPreview() { // no sink reads a preview
			out.Progress.Cursors = append(out.Progress.Cursors, feederCursor(g.For(outlet)))
		}
	}
	out.Progress.Cursors = append(out.Progress.Cursors, sinkCursor(sink))
	return out
}

func lineage(st *shard.State, g *shard.Generation) []byte {
	if l := st.Lineage(g); l != nil {
		return l.At[:]
	}
	return nil
}

// expired returns the time up to which a ttl has removed events, which changes rows without any record.
func expired(g *shard.Generation) int64 {
	if g.Plan.TTL == 0 {
		return crdt.MinTime
	}
	hidden, _ := g.Hidden()
	return max(hidden, g.Horizon)
}

func newCursor(g *shard.OutletView) *mirrorv1.Cursor {
	return &mirrorv1.Cursor{
		Outlet: g.Outbox.Outlet, Stage: uint32(g.Plan.Turn(g.Spec)),
		Full: crdt.MinTime, Partial: g.Outbox.MayHaveShown(), Final: crdt.MinTime, Shown: crdt.MinTime,
	}
}

// feederCursor leaves out the open windows that only queries see, since the other region may not be queried.
func feederCursor(g *shard.OutletView) *mirrorv1.Cursor {
	c := newCursor(g)
	if flow := g.Plan.FlowOf(g.Outbox.Feeds); flow.ForQueries || flow.OnDemand {
		c.Partial = min(c.Partial, outbox.LastEnd(g.Spec, g.Partial))
	}
	return c
}

// sinkCursor includes the open batch, which the topic may already have.
func sinkCursor(g *shard.OutletView) *mirrorv1.Cursor {
	c, o := newCursor(g), &g.Outbox
	c.Full = o.Full
	if o.Open != nil && !o.Open.Partial {
		c.Full = max(c.Full, o.Open.To)
	}
	c.Full, c.Partial = o.Share.Clip(c.Full), o.Share.Clip(c.Partial)
	if g.Delivery.Holds {
		c.Final, c.Shown = o.PlannedRelease().Times()
	}
	return c
}

// Join makes one barrier of the notes of all shards. It names each source once, since it crosses regions every few seconds.
func Join(id crdt.GenerationID, outlet string, notes []*mirrorv1.NoteResponse) *mirrorv1.Barrier {
	b := &mirrorv1.Barrier{Generation: id[:], Outlet: outlet}
	places := map[crdt.Source]int{}
	for _, note := range notes {
		for _, s := range note.GetSources() {
			if _, known := places[sourceOf(s)]; !known {
				places[sourceOf(s)] = len(b.Sources)
				b.Sources = append(b.Sources, s)
			}
		}
	}
	for _, note := range notes {
		p, offsets := note.GetProgress(), make([]int64, len(b.Sources))
		for i := range min(len(note.GetSources()), len(p.GetOffsets())) {
			offsets[places[sourceOf(note.Sources[i])]] = p.Offsets[i]
		}
		b.Shards = append(b.Shards, &mirrorv1.Progress{
			Lineage: p.GetLineage(), Offsets: offsets, Expired: p.GetExpired(), ExpiredInCut: p.GetExpiredInCut(), Cursors: p.GetCursors(),
		})
	}
	return b
}

// Agrees reports whether all shards have noted a barrier under the lineage that a state has. The generation is in that state.
func Agrees(st *shard.State, id crdt.GenerationID, b *mirrorv1.Barrier) bool {
	return lists.All(b.GetShards(), func(p *mirrorv1.Progress) bool { return bytes.Equal(p.GetLineage(), lineage(st, st.Generation(id))) })
}

func sourceOf(s *mirrorv1.Source) crdt.Source {
	return crdt.Source{
		Input: uint16(s.GetInput()), Region: crdt.RegionID(s.GetRegion()), Topic: s.GetTopic(), Partition: s.GetPartition(), Incarnation: s.GetIncarnation(),
	}
}

// MissingInput names what a shard lacks of the input that the other region had, or returns "". The goal has an offset for each source.
func MissingInput(st *shard.State, g *shard.Generation, sources []*mirrorv1.Source, goal *mirrorv1.Progress) string {
	if g == nil || !bytes.Equal(lineage(st, g), goal.GetLineage()) {
		return "a change of the job"
	}
	for i, s := range sources {
		if at, _ := g.SourceState(sourceOf(s)); at.Point.Offset < goal.Offsets[i] {
			return fmt.Sprintf("records of %s/%s/%d", s.GetRegion(), s.GetTopic(), s.GetPartition())
		}
	}
	removed := goal.GetExpired()
	if g.Plan.Consistent {
		if !g.HasMerged(goal.GetExpired()) {
			return "a cut with the same records"
		}
		removed = goal.GetExpiredInCut()
	}
	if g.Plan.TTL > 0 && expired(g) < removed {
		return "events to expire"
	}
	return ""
}

// MissingOutput names what an outbox has yet to send of its stage as that was at an index, or returns "". An outbox records a release
// only with a batch, so released is a later one that would send nothing.
func MissingOutput(o *outbox.State, released outbox.Release, index uint64, goal *mirrorv1.Cursor) string {
	final, shown := o.Release.To(released.Times()).Times()
	switch {
	case Repairing(o):
		return "a repair of the sink"
	case !o.SentChanges(index):
		return "changed rows to be sent"
	case o.Share.Skip(o.Full) < goal.GetFull(), o.Share.Skip(max(o.Full, o.Partial)) < goal.GetPartial():
		return "new windows to be sent"
	case final < goal.GetFinal(), shown < goal.GetShown():
		return "the watermark"
	}
	return ""
}

// Repairing reports whether a sink may differ from what its outbox's cursors say.
func Repairing(o *outbox.State) bool { return o.PassDue() || o.PendingRepair.Unsure || o.From != "" }
