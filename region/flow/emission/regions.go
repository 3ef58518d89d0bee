package emission

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// This file makes one stream of the topics that each region writes by itself. DESIGN.md gives the reasons.

// writesOwnTopics reports whether an outlet writes such topics.
func writesOwnTopics(g *shard.OutletView) bool {
	isTopic := func(s sinks.Sink) bool { return sinks.OutletOf(s) == g.Outbox.Outlet && sinks.TraitsOf(s).Topic != "" }
	return g.EveryRegion() && slices.ContainsFunc(g.Plan.Emit.Sinks, isTopic)
}

// rowEpoch returns the epoch that an outlet sends rows under, given the highest one in its sink's cursors. Regions hear of a new owner at
// different times, so under the owner's epoch one region's older version could outrank another's last one. Hence a fixed epoch, unless
// the sink has passed it: after a restore or a rollback, the catalog may not know that an owner has emitted the job.
func rowEpoch(st *shard.State, g *shard.OutletView, found uint64) election.Epoch {
	if !catalog.HasFixedEpoch(g.Pinned) {
		return ownerEpoch(st, g)
	}
	if fixed := st.FixedEpoch() + st.EpochLift(g.Generation); writesOwnTopics(g) && found <= uint64(fixed) {
		return fixed
	}
	return ownerEpoch(st, g)
}

// ownerEpoch returns the shard's epoch as a job's sinks know it.
func ownerEpoch(st *shard.State, g *shard.OutletView) election.Epoch {
	return st.Epoch() + st.EpochLift(g.Generation)
}

// epoch is rowEpoch for the cursors that the runner has found.
func (r *runner) epoch(st *shard.State, g *shard.OutletView) election.Epoch {
	return rowEpoch(st, g, r.foundEpoch.Load())
}

// homes is emit.Spec.Homes. A region that leaves is no home, since no job reads its topics any more. Founders come first and by name,
// because a restore changes a region's member number.
func (e *Emission) homes() emit.Homes {
	st, config := e.c.Replica.State(), e.c.Replica.Config()
	stays := func(region crdt.RegionID) bool { return st.Regions().Stage(region) <= catalog.Member }
	joined := func(region crdt.RegionID) int {
		if st.Regions().Stage(region) == 0 && !(region == config.Self && config.Joins) {
			return 0
		}
		members := st.Ownership().Record.Config().Members
		if m, ok := lists.Find(members, func(m election.Member) bool { return m.Region == string(region) }); ok {
			return int(m.ID)
		}
		return math.MaxInt
	}
	homes := lists.Filter(st.Members(config), stays)
	slices.SortStableFunc(homes, func(a, b crdt.RegionID) int { return cmp.Compare(joined(a), joined(b)) })
	return homes
}

// The hybrid logical clock counts milliseconds from clockZero, which keeps it below a correction's outbox.RevisionStep for decades.
var clockZero = time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)

// removalStep is how far each removed region puts that clock ahead. It is about four months, so the others outrank a region even if its
// clock was badly wrong.
const removalStep = outbox.RevisionStep / 100

// clocked reports whether an outlet's revisions come from the hybrid logical clock. Those that count records are comparable without it.
func clocked(st *shard.State, g *shard.OutletView) bool {
	return writesOwnTopics(g) && outbox.Sweeps(g.Spec)
}

// tick returns the clock's next reading. It is above every revision in the region's own topics, whatever the wall clock says.
func (r *runner) tick(st *shard.State) uint64 {
	wall := uint64(max(r.e.now().Sub(clockZero).Milliseconds(), 0)) + uint64(st.Regions().Removals())*removalStep
	last := max(r.lastTick.Load(), r.cursor.Base+r.cursor.Index, st.Index)
	next := max(wall, last+1)
	r.lastTick.Store(next)
	return next
}

// restates reports whether a pass sends all rows again, also those that its topics have. Consumers then hold versions from a topic
// that is gone: that of a removed region, or one that a regional job wrote before its region was rebuilt. Topics of appends
// are left out, since their consumers would count the rows again.
func restates(st *shard.State, g *shard.OutletView) bool {
	causes := g.Outbox.PendingRepair.Causes
	switch {
	case !writesOwnTopics(g) || len(g.Plan.Emit.AppendTopics()) == len(g.Plan.Emit.SinksOf(g.Outbox.Outlet)):
		return false
	case g.Regional():
		return causes.Has(outbox.LostCommits)
	}
	// A revision that counts records would be no higher the second time, which only consumers of upserts ignore.
	flat := lists.All(g.Plan.Emit.SinksOf(g.Outbox.Outlet), func(s sinks.Sink) bool { return sinks.TraitsOf(s).Flat != nil })
	return causes.Has(outbox.Removed) && (flat || outbox.Sweeps(g.Spec))
}

// series returns the header rowheader.Series of a generation's upserts, or nil if their revisions don't count records.
// Another generation may count fewer records, and so may the regions that remain after a removal. So each begins another series.
// Records keep their released headers unless a job needs this one. all is a state that has every job.
func series(st, all *shard.State, id crdt.GenerationID) []byte {
	if g := st.Generation(id); g == nil || g.Plan.Revises() || !isRanked(all, g.Plan.Emit.Topics()) {
		return nil
	}
	return fmt.Appendf(nil, "%x.%d", crc32.ChecksumIEEE(id[:]), st.Regions().Removals())
}

// isRanked reports whether any job ranks the upserts in one of some topics by their revisions.
func isRanked(st *shard.State, topics []string) bool {
	ranks := func(in plan.Input) bool {
		return in.RanksRevisions && slices.Contains(topics, cmp.Or(in.CopyOf, in.Topic))
	}
	return slices.ContainsFunc(st.Generations(), func(g *shard.Generation) bool { return slices.ContainsFunc(g.Plan.Sources(), ranks) })
}
