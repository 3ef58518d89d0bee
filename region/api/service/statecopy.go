package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const (
	// cutoverEvery is how often a region looks whether its shards have made their copies, and cutoverWithin bounds one look.
	cutoverEvery, cutoverWithin = 200 * time.Millisecond, 30 * time.Second
	// recoverEvery is how often a region asks the others for the converted state that it waits for.
	recoverEvery = time.Second
)

// Copy implements the service.
func (s shardService) Copy(in *regionv1.CopyRequest, stream regionv1.ShardService_CopyServer) error {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return err
	}
	return peer.SendToChild(r, in, stream.Send)
}

// copyStatus returns how far a shard is with the copy that a generation begins as.
func copyStatus(st *shard.State, g *shard.Generation, self crdt.RegionID) *regionv1.CopyStatus {
	out := &regionv1.CopyStatus{}
	var copied catalog.Offsets
	for _, origin := range g.Origins() {
		if st.AwaitsState(g, origin) || slices.Contains(st.AwaitedOrigins(g, self), origin) {
			_, chunks, _ := g.Staged(origin)
			out.Copying, out.Chunks = true, out.Chunks+uint64(chunks)
		} else if g.Declared(origin) {
			out.Done = append(out.Done, string(origin))
			copied = copied.Max(g.CopiedAt(origin))
		}
	}
	out.Offsets = copied.AppendTo(nil)
	return out
}

// copyProgress returns how far this region is with a generation's copy, or nil if no shard waits for one.
func (s *Server) copyProgress(ctx context.Context, g catalog.Generation) *watershedv1.CopyProgress {
	if g.CopyOf == (crdt.GenerationID{}) {
		return nil
	}
	shards := s.o.Router.ShardsOf(g.ID)
	stands, _ := s.atLeaders(ctx, g.ID, shards.IDs(), true)
	out := &watershedv1.CopyProgress{Shards: uint32(shards.Count)}
	for _, stand := range stands {
		if stand.GetCopy().GetCopying() {
			out.ShardsLeft++
			out.Bytes += stand.GetCopy().GetChunks() * peer.ChunkBytes
		}
	}
	if out.ShardsLeft == 0 {
		return nil
	}
	return out
}

// RecordCutovers enters the cutover of each origin whose state this region converts, once all its shards have. It also has its own state
// converted again if every region has lost that. It is a task of shard 0's leader. changed returns a channel that is closed
// when that shard has applied its next command.
func (s *Server) RecordCutovers(ctx context.Context, changed func() <-chan struct{}) {
	defer clock.Beside(ctx, func(ctx context.Context) { s.whileDue(ctx, changed, recoverEvery, s.recoverCopies) })() // it waits for other regions
	s.whileDue(ctx, changed, cutoverEvery, s.recordCutovers)
}

// whileDue calls attempt for each new catalog, and again while it reports that something is due, until ctx ends.
func (s *Server) whileDue(ctx context.Context, changed func() <-chan struct{}, every time.Duration, attempt func(context.Context, *catalog.Catalog) bool) {
	var settled *catalog.Catalog // leaves nothing to do
	for ctx.Err() == nil {
		next, reg := changed(), s.o.Router.State(0).Catalog()
		if reg != settled && attempt(ctx, reg) {
			clock.Sleep(ctx, every)
			continue
		}
		settled = reg
		_ = clock.Await(ctx, next)
	}
}

// recoverCopies looks for the converted state of this region that its shards lack, and reports whether there is any.
func (s *Server) recoverCopies(ctx context.Context, reg *catalog.Catalog) (due bool) {
	ctx, cancel := context.WithTimeout(ctx, cutoverWithin)
	defer cancel()
	for _, l := range reg.Lineages() {
		for _, h := range l.Inheritances {
			c := h.CopierOf(s.o.RegionID())
			if len(h.Copiers) == 0 || !h.HasConverted(c.Origin) || (!c.Done && !c.Lost) {
				continue
			}
			arrived := len(s.copied(ctx, h.Generation, c.Origin).Shards) == len(s.o.Router.ShardsOf(h.Generation).Trackers())
			if arrived && !c.Lost {
				continue
			}
			due = true
			if c.Done && c.Lost && !arrived { // only a restore brings it back, and then it arrives unasked
				continue
			}
			if err := s.Workflows.RecoverCopy(ctx, l, h.Generation); err != nil {
				s.o.Logger.Debug("it is not known yet whether a converted state is lost", "job", l.Job, "error", err)
			}
		}
	}
	return due
}

// recordCutovers makes one attempt at each that is due, and reports whether any is.
func (s *Server) recordCutovers(ctx context.Context, reg *catalog.Catalog) (due bool) {
	for _, l := range reg.Lineages() {
		for _, h := range l.Inheritances {
			for _, c := range h.Copiers {
				if c.Done || c.Lost || c.By != s.o.RegionID() {
					continue
				}
				due = true
				if err := s.recordCutover(ctx, l.Job, h.Generation, c.Origin); err != nil && !errors.Is(err, errNoEdit) {
					s.o.Logger.Debug("a cutover is not recorded yet", "job", l.Job, "origin", c.Origin, "error", err)
				}
			}
		}
	}
	return due
}

// recordCutover enters the greatest offsets that any shard has copied.
func (s *Server) recordCutover(ctx context.Context, job string, id crdt.GenerationID, origin crdt.RegionID) error {
	ctx, cancel := context.WithTimeout(ctx, cutoverWithin)
	defer cancel()
	for _, shardID := range s.o.Router.ShardsOf(id).Trackers() {
		at, err := s.o.Router.Points(ctx, shardID, id)
		// After a restore, another region may still have a later copy, which the shard is about to take.
		if err != nil || !at.Known || slices.ContainsFunc(at.Ahead, func(source crdt.Source) bool { return source.Region == origin }) {
			return err
		}
	}
	copied := s.copied(ctx, id, origin)
	if !copied.done {
		return nil
	}
	copier := catalog.Copier{Origin: origin, By: s.o.RegionID(), Failures: copied.Failures}
	_, err := s.Workflows.EditLineage(ctx, job, func(l *catalog.Lineage, _ *catalog.Generation) error {
		// A restored original may be behind its own cutover, before which its additions must not count.
		part, _ := l.Generation(id)
		earlier := lists.Filter(l.InheritanceOf(part.CopyOf).Cutover, func(at catalog.LogOffset) bool { return at.Log.Region == origin })
		if l.Hold != nil || !l.CutOverCopy(id, copier, copied.offsets.Max(earlier), time.Now().UnixMilli()) {
			return errNoEdit
		}
		return nil
	})
	return err
}

// copiedOrigin is what this region's shards have of an origin's converted state.
type copiedOrigin struct {
	switching.Conversion
	done    bool            // all have what they are to get
	offsets catalog.Offsets // the greatest at which they have copied it
}

// copied asks the shards' leaders.
func (s *Server) copied(ctx context.Context, id crdt.GenerationID, origin crdt.RegionID) copiedOrigin {
	shards := s.o.Router.ShardsOf(id).Trackers()
	stands, _ := s.atLeaders(ctx, id, shards, true)
	out, extent := copiedOrigin{done: true}, switching.Nowhere()
	for _, shardID := range shards {
		copied := stands[shardID].GetCopy()
		r := catalog.Reader{Reader: wire.Reader{B: copied.GetOffsets()}}
		out.offsets = out.offsets.Max(lists.Filter(r.Offsets(), func(at catalog.LogOffset) bool { return at.Log.Region == origin }))
		out.done = out.done && r.Done() == nil && slices.Contains(copied.GetDone(), string(origin))
		extent = extent.Merge(workflow.DecodeExtent(stands[shardID].GetExtent()))
	}
	out.Conversion = extent.ConversionOf(origin)
	return out
}
