package emission

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
)

// Others is what emission asks of other regions, about one shard.
type Others interface {
	// Shown returns up to which window end any of them may have sent rows, as far as they have told; crdt.MinTime for none.
	Shown(g *shard.Generation) int64
	// Handover asks a region for what it has sent before the owner of an epoch took over; see shard.Snapshot.Handover. It
	// fails with shard.ErrNoHandover where the region will never know.
	Handover(ctx context.Context, from crdt.RegionID, id crdt.GenerationID, outlet string, epoch uint64, at crdt.Frontier) (*shard.Handover, error)
	// Yielded reports whether all of them have said that they send no more of a generation's rows under epochs below one, and returns
	// the highest points that they have told.
	Yielded(id crdt.GenerationID, epoch uint64) (at crdt.Frontier, ok bool)
	// Silent lists those that were not heard for some time.
	Silent(d time.Duration) []crdt.RegionID
	// Held calls see with the encoded entries of a region's Emission.Held, and with none while the region is busy with it.
	Held(ctx context.Context, from crdt.RegionID, q shard.SinkRead, see func([]byte) error) error
}

// noOthers is the Others of a deployment without other regions, and of a regional job.
type noOthers struct{}

func (noOthers) Shown(*shard.Generation) int64 { return crdt.MinTime }

func (noOthers) Handover(context.Context, crdt.RegionID, crdt.GenerationID, string, uint64, crdt.Frontier) (*shard.Handover, error) {
	return nil, shard.ErrNoHandover
}

func (noOthers) Yielded(crdt.GenerationID, uint64) (crdt.Frontier, bool) {
	return crdt.Frontier{}, true
}

func (noOthers) Silent(time.Duration) []crdt.RegionID { return nil }

func (noOthers) Held(context.Context, crdt.RegionID, shard.SinkRead, func([]byte) error) error {
	return emit.ErrUnreadable
}

const (
	// silentAfter is the silence after which a new owner does not wait for a region. It is shorter than a takeover.
	silentAfter = timing.RepairSilence
	// yieldWithin bounds the wait for regions to say that they have stopped sending, and levelWithin that for the records of one that is back.
	yieldWithin = 2 * time.Second
	levelWithin = time.Minute
	// othersEvery is how often a repair that waits for a region looks whether it is back.
	othersEvery = 250 * time.Millisecond
)

// standing says whether this shard has caught up with the records from which other regions have written rows. A repair that runs
// earlier is still correct, but writes old values first and the new ones again later.
type standing uint8

const (
	absent standing = iota // some region can't tell, or nobody asks
	ahead                  // they may have sent rows of records that the shard lacks
	level                  // it has those records, or has waited long enough
)

// chase is a wait for this shard to catch up with the other regions. Their offsets keep advancing, so the goal is their first report.
type chase struct {
	since time.Time
	at    crdt.Frontier // nil until they have yielded
}

// standing follows the other regions while a new owner or a repair waits for them.
func (r *runner) standing(st *shard.State, g *shard.OutletView, now time.Time) standing {
	o := &g.Outbox
	unread := func(region crdt.RegionID) bool { return g.AbsentSources(region) > 0 }
	if !(o.PendingRepair.Unsure || o.Away) || len(r.peers().Silent(silentAfter)) > 0 || (o.PendingRepair.Unsure && slices.ContainsFunc(r.otherRegions(st), unread)) {
		r.chase = chase{}
		return absent
	}
	if r.chase.since.IsZero() {
		r.chase.since = now
	}
	waited := now.Sub(r.chase.since)
	if r.chase.at == nil {
		epoch := uint64(st.Epoch())
		if waited > yieldWithin {
			epoch = 0
		}
		if at, yielded := r.peers().Yielded(r.id, epoch); yielded {
			r.chase.at = at
		}
	}
	if (r.chase.at != nil && g.Reached(r.chase.at)) || waited > levelWithin || (o.PendingRepair.Unsure && waited > yieldWithin) {
		return level
	}
	return ahead
}

// otherRegions lists the other members that hold the generation's state.
func (r *runner) otherRegions(st *shard.State) []crdt.RegionID {
	c := r.e.c.Replica.Config()
	return lists.Filter(st.Generation(r.id).Among(st.Members(c)), func(region crdt.RegionID) bool { return region != c.Self })
}

// peers returns those regions.
func (r *runner) peers() Others {
	if r.e.c.Replica.State().Generation(r.id).Regional() {
		return noOthers{}
	}
	return r.e.c.Others
}
