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
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// cutoverEvery is how often a region looks whether its shards have made their copies, and cutoverWithin bounds one look.
	cutoverEvery, cutoverWithin = 200 * time.Millisecond, 30 * time.Second
)

// copyStatus returns how far a shard is with the copy that a generation begins as.
func copyStatus(st *shard.State, g *shard.Generation) *regionv1.CopyStatus {
	out := &regionv1.CopyStatus{}
	var copied registry.Offsets
	for _, origin := range g.Origins() {
		if st.Original(g, origin) != nil {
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
func (s *Server) copyProgress(ctx context.Context, g registry.Generation) *watershedv1.CopyProgress {
	if g.CopyOf == (crdt.GenerationID{}) {
		return nil
	}
	stands, _ := s.atLeaders(ctx, g.ID, keyspace.Shards(s.o.Router.Shards()), true)
	out := &watershedv1.CopyProgress{Shards: uint32(s.o.Router.Shards())}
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

// RecordCutovers enters the cutover of each origin whose state this region converts, once all its shards have. It is a task of shard 0's
// leader. changed returns a channel that is closed when that shard has applied its next command.
func (s *Server) RecordCutovers(ctx context.Context, changed func() <-chan struct{}) {
	var settled *registry.Registry // leaves nothing to record
	for ctx.Err() == nil {
		next, reg := changed(), s.o.Router.State(0).Registry()
		if reg != settled && s.recordCutovers(ctx, reg) {
			clock.Sleep(ctx, cutoverEvery)
			continue
		}
		settled = reg
		_ = clock.Await(ctx, next)
	}
}

// recordCutovers makes one attempt at each that is due, and reports whether any is.
func (s *Server) recordCutovers(ctx context.Context, reg *registry.Registry) (due bool) {
	for _, l := range reg.Lineages() {
		for _, h := range l.Inheritances {
			for _, c := range h.Copiers {
				if c.Done || c.By != s.o.RegionID() {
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
	for _, shardID := range keyspace.Shards(s.o.Router.Shards()) {
		at, err := s.o.Router.Points(ctx, shardID, id)
		// After a restore, another region may still have a later copy, which the shard is about to take.
		if err != nil || !at.Known || slices.ContainsFunc(at.Ahead, func(source crdt.Source) bool { return source.Region == origin }) {
			return err
		}
	}
	cutover, done := s.copiedOffsets(ctx, id, origin)
	if !done {
		return nil
	}
	_, err := s.Workflows.EditLineage(ctx, job, func(l *registry.Lineage, _ *registry.Generation) error {
		// A restored original may be behind its own cutover, before which its additions must not count.
		part, _ := l.Generation(id)
		earlier := lists.Filter(l.InheritanceOf(part.CopyOf).Cutover, func(at registry.LogOffset) bool { return at.Log.Region == origin })
		if l.Hold != nil || !l.CutOverCopy(id, origin, cutover.Max(earlier), time.Now().UnixMilli()) {
			return errNoEdit
		}
		return nil
	})
	return err
}

// copiedOffsets returns the greatest offsets at which the shards have copied an origin, and whether all have.
func (s *Server) copiedOffsets(ctx context.Context, id crdt.GenerationID, origin crdt.RegionID) (greatest registry.Offsets, done bool) {
	shards := keyspace.Shards(s.o.Router.Shards())
	stands, _ := s.atLeaders(ctx, id, shards, true)
	for _, shardID := range shards {
		copied := stands[shardID].GetCopy()
		r := registry.Reader{Reader: wire.Reader{B: copied.GetOffsets()}}
		greatest = greatest.Max(r.Offsets())
		if r.Done() != nil || !slices.Contains(copied.GetDone(), string(origin)) {
			return nil, false
		}
	}
	return lists.Filter(greatest, func(at registry.LogOffset) bool { return at.Log.Region == origin }), true
}
