package cut

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Standing is what one shard has of a consistent job.
type Standing struct {
	// Offsets has each partition's least offset among the inputs that read it.
	Offsets catalog.Offsets
	Origins []Origin
	// Newest is the time of the newest record within its points, on any shard.
	Newest int64
	// Oldest has the time of the oldest record in each inbox that is not empty.
	Oldest Times
	// Offers is how far its points have brought event time. It is nil unless the job CutsEventTime.
	Offers *EventTime
	// Commits has the partitions of a database's changes, in the regions that are not excused.
	Commits CommitLogs

	// Step is the cut that it was told last, if it is Stepping.
	Step     Cut
	Stepping bool
	// Needs is what a cut must cover before the shard can show it.
	Needs Cut
	// Merged says that its first stages have all records of Step, and Shown that its last stage has them too.
	Merged, Shown bool
	// Held says that it waits to hear that Step splits no transaction. The shard that has the job's tally then tells its Balance.
	Held    bool
	Balance plan.Balance
	// Serves says that its rows are the job's. Follows is zero, or the generation that has served before, and that it has yet to catch up with.
	Serves  bool
	Follows crdt.GenerationID
}

// Origin is how far the records of a region have arrived.
type Origin struct {
	// Holder is the source that is furthest behind. It has only the region if that has yet to declare its sources, or has none.
	Holder crdt.Source
	// Reached is the time up to which no more records are expected. It is crdt.MaxTime for a region that holds nothing back.
	Reached int64
	// Excused says that the other regions go on without it.
	Excused bool
}

// The bits of the byte that says what else a Standing has. It is left out if it is 0.
const (
	hasCaptured = 1 << iota
	hasCommits
	hasEventTimes
)

// AppendTo appends the encoding.
func (s *Standing) AppendTo(b []byte) []byte {
	b = wire.AppendList(s.Offsets.AppendTo(b), s.Origins, func(o Origin, b []byte) []byte {
		b = wire.AppendBool(wire.AppendBytes(b, o.Holder.Region), o.Holder.Topic != "")
		if o.Holder.Topic != "" {
			b = crdt.AppendSource(b, o.Holder)
		}
		return wire.AppendBool(binary.AppendVarint(b, o.Reached), o.Excused)
	})
	b = s.Needs.AppendTo(s.Step.AppendTo(s.Oldest.AppendTo(binary.AppendVarint(b, s.Newest))))
	for _, sum := range []int64{s.Balance.Changes, s.Balance.IDs, s.Balance.Hashes} {
		b = binary.AppendVarint(b, sum)
	}
	for _, flag := range []bool{s.Balance.InSnapshot, s.Stepping, s.Merged, s.Shown, s.Held, s.Serves} {
		b = wire.AppendBool(b, flag)
	}
	b = append(b, s.Follows[:]...)
	events := AppendEventTimes(nil, s.Offers, s.Step.Events, s.Needs.Events)
	if more := wire.Flag(s.Balance.Captured, hasCaptured) | wire.Flag(len(s.Commits) > 0, hasCommits) | wire.Flag(events != nil, hasEventTimes); more != 0 {
		b = append(b, more)
	}
	if len(s.Commits) > 0 {
		b = wire.AppendList(b, s.Commits, CommitLog.appendTo)
	}
	return append(b, events...)
}

// DecodeStanding decodes what AppendTo wrote.
func DecodeStanding(b []byte) (*Standing, error) {
	r := &catalog.Reader{Reader: wire.Reader{B: b, Base: crdt.ErrEncoding}}
	s := &Standing{Offsets: r.Offsets()}
	s.Origins = wire.List(&r.Reader, maxOrigins, func() Origin {
		holder := crdt.Source{Region: r.Region()}
		if r.Bool() {
			holder = r.Source()
		}
		return Origin{holder, r.Varint(), r.Bool()}
	}, nil)
	s.Newest, s.Oldest = r.Varint(), ReadTimes(r)
	s.Step, s.Needs = Read(r), Read(r)
	s.Balance = plan.Balance{Changes: r.Varint(), IDs: r.Varint(), Hashes: r.Varint(), InSnapshot: r.Bool()}
	s.Stepping, s.Merged, s.Shown, s.Held = r.Bool(), r.Bool(), r.Bool(), r.Bool()
	s.Serves, s.Follows = r.Bool(), r.Take16()
	if len(r.B) == 0 {
		return s, r.Done()
	}
	more := r.UvarintTo(hasCaptured | hasCommits | hasEventTimes)
	if more == 0 {
		r.Fail("flags that are written only if one is set")
	}
	s.Balance.Captured = more&hasCaptured != 0
	if more&hasCommits != 0 {
		s.Commits = readCommitLogs(r)
		if len(s.Commits) == 0 {
			r.Fail("partitions of changes that are written only if there are any")
		}
	}
	if more&hasEventTimes != 0 {
		readEventTimes(r, &s.Offers, &s.Step.Events, &s.Needs.Events)
	}
	return s, r.Done()
}

// Survey is the Standings of all shards of a job. They need not be of one moment: points only rise.
type Survey []*Standing

// Agreed returns the step that all shards were told, if there is one.
func (v Survey) Agreed() (step Cut, ok bool) {
	id := v[0].Step.ID()
	return v[0].Step, !slices.ContainsFunc(v, func(s *Standing) bool { return !s.Stepping || s.Step.ID() != id || !s.Step.Covers(s.Needs) })
}

// Merged reports whether all shards have merged the steps that they were told.
func (v Survey) Merged() bool {
	return !slices.ContainsFunc(v, func(s *Standing) bool { return !s.Merged })
}

// Held reports whether all shards have merged the same step, and some wait to hear that it is whole. open is what speaks against that.
func (v Survey) Held() (open plan.Balance, held bool) {
	if _, agreed := v.Agreed(); !agreed || !v.Merged() {
		return open, false
	}
	for _, s := range v {
		open, held = cmp.Or(open, s.Balance), held || s.Held
	}
	return open, held
}

// Follows returns the generation that some shard has yet to catch up with, if there is one.
func (v Survey) Follows() (before crdt.GenerationID, ok bool) {
	for _, s := range v {
		before = cmp.Or(before, s.Follows)
	}
	return before, before != crdt.GenerationID{}
}

// Passes reports whether a cut of these shards has all of their records that a cut of another generation has. It lacks those of an
// origin that is excused.
func (v Survey) Passes(c, other Cut) bool {
	for _, o := range v.origins() {
		if region := o.Holder.Region; o.Excused {
			other = other.Without(region)
		} else if c.Times.Of(region) < min(other.Times.Of(region), v.Newest()) {
			return false
		} else if c.CommitTime(region) < min(other.CommitTime(region), v.CommitLogs().Of(region).Newest()) {
			return false
		}
	}
	return !slices.ContainsFunc(other.Offsets, func(at catalog.LogOffset) bool {
		end, reads := c.Offsets.Of(at.Log)
		return reads && end < at.Offset
	})
}

// Newest returns the time of the newest record that any shard knows of.
func (v Survey) Newest() int64 {
	newest := int64(crdt.MinTime)
	for _, s := range v {
		newest = max(newest, s.Newest)
	}
	return newest
}

// Shown reports whether all shards show the same cut.
func (v Survey) Shown() bool {
	_, agreed := v.Agreed()
	return agreed && !slices.ContainsFunc(v, func(s *Standing) bool { return !s.Shown })
}

// Holder returns the origin that holds time back, as the shard that is furthest behind sees it.
func (v Survey) Holder() Origin {
	holder := Origin{Reached: crdt.MaxTime}
	for _, o := range v.origins() {
		if !o.Excused && o.Reached < holder.Reached {
			holder = o
		}
	}
	return holder
}

// origins returns how far all shards have each origin. The first shard says which ones are excused.
func (v Survey) origins() []Origin {
	all := slices.Clone(v[0].Origins)
	for _, s := range v[1:] {
		for _, o := range s.Origins {
			switch i := slices.IndexFunc(all, func(x Origin) bool { return x.Holder.Region == o.Holder.Region }); {
			case i < 0:
				all = append(all, o)
			case o.Reached < all[i].Reached:
				all[i].Holder, all[i].Reached = o.Holder, o.Reached
			}
		}
	}
	return all
}

// offsets returns the records that all shards have.
func (v Survey) offsets() (common catalog.Offsets) {
	for _, at := range v[0].Offsets {
		known := true
		for _, s := range v[1:] {
			offset, ok := s.Offsets.Of(at.Log)
			at.Offset, known = min(at.Offset, offset), known && ok
		}
		if known {
			common = append(common, at)
		}
	}
	return common
}

// Latest returns the greatest cut that may be shown. It is not ok while a shard has merged records that another one lacks, or that are
// beyond the time which all partitions have reached.
func (v Survey) Latest() (latest Cut, ok bool) {
	for _, s := range v {
		latest.Times = latest.Times.Max(s.Step.Times) // a record that comes after its time joins the next cut
	}
	common := min(v.Holder().Reached, v.Newest())
	latest.Times = v.timesAt(common, latest.Times)
	for _, o := range v.origins() {
		if region := o.Holder.Region; o.Excused { // its time may never reach a copy of its records
			latest.Times = latest.Times.Max(Times{{region, v.Least().Times.Of(region)}})
		}
	}
	latest.Offsets, latest.Events = v.offsets(), v.eventsAt(latest.Times, v.Offered())
	return latest, v.fits(latest)
}

// At returns the least cut that covers a goal and all steps. It is not ok until all shards can show it.
func (v Survey) At(goal Cut) (at Cut, ok bool) {
	onlyAgrees := goal.Events == nil // else it is a Stop, at which two generations must have the same open windows
	for _, s := range v {
		goal = goal.Max(s.Step)
	}
	goal.Events = goal.Events.Max(v.eventsAt(goal.Times, nil))
	if onlyAgrees {
		goal.Events = v.openingNoWindow(goal.Events)
	}
	return goal, Cut{Offsets: v.offsets()}.Covers(Cut{Offsets: goal.Offsets}) && v.fits(goal)
}

func (v Survey) fits(c Cut) bool {
	return !slices.ContainsFunc(v, func(s *Standing) bool { return !c.Covers(s.Step) || !c.Covers(s.Needs) })
}

// Gains reports whether a cut is worth a step after another one: it has a later time, or records that have come late.
func (v Survey) Gains(next, last Cut) bool {
	isDue := func(x Time) bool { return x.At <= next.Times.Of(x.Origin) }
	hasLate := slices.ContainsFunc(v, func(s *Standing) bool { return slices.ContainsFunc(s.Oldest, isDue) })
	return !last.Times.Cover(next.Times) || next.Events.passes(last.Events) || (hasLate && !last.Covers(next))
}

// Oldest returns the time of the oldest record that waits for a cut, or crdt.MaxTime.
func (v Survey) Oldest() int64 {
	oldest := int64(crdt.MaxTime)
	for _, s := range v {
		oldest = min(oldest, s.Oldest.Earliest())
	}
	return oldest
}

// Wait returns by how many ms the newest record is ahead of the oldest one that waits for a cut, and at least 1 if any does.
func (v Survey) Wait() int64 {
	oldest := v.Oldest()
	if oldest == crdt.MaxTime {
		return 0
	}
	return max(v.Newest()-oldest, 1)
}
