package progress

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// CopyStatus returns how far a shard is with the copy that a generation begins as.
func CopyStatus(st *shard.State, g *shard.Generation, self crdt.RegionID) *regionv1.CopyStatus {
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
func (t *Tracker) copyProgress(ctx context.Context, g catalog.Generation) *watershedv1.CopyProgress {
	if g.CopyOf == (crdt.GenerationID{}) {
		return nil
	}
	shards := t.Router.ShardsOf(g.ID)
	stands := t.AtLeaders(ctx, g.ID, shards.IDs())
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

// CopiedOrigin is what this region's shards have of an origin's converted state.
type CopiedOrigin struct {
	switching.Conversion
	Done    bool            // all have what they are to get
	Offsets catalog.Offsets // the greatest at which they have copied it
}

// Copied asks the shards' leaders.
func (t *Tracker) Copied(ctx context.Context, id crdt.GenerationID, origin crdt.RegionID) CopiedOrigin {
	shards := t.Router.ShardsOf(id).Trackers()
	stands := t.AtLeaders(ctx, id, shards)
	out, extent := CopiedOrigin{Done: true}, switching.Nowhere()
	for _, shardID := range shards {
		copied := stands[shardID].GetCopy()
		r := catalog.Reader{Reader: wire.Reader{B: copied.GetOffsets()}}
		out.Offsets = out.Offsets.Max(lists.Filter(r.Offsets(), func(at catalog.LogOffset) bool { return at.Log.Region == origin }))
		out.Done = out.Done && r.Done() == nil && slices.Contains(copied.GetDone(), string(origin))
		extent = extent.Merge(workflow.DecodeExtent(stands[shardID].GetExtent()))
	}
	out.Conversion = extent.ConversionOf(origin)
	return out
}
