package cut

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Ends is where a job's logs have ended at one moment. If the ends include a record, they include all that were acknowledged before it
// was sent, whatever the timestamps say. So the ends are a cut.
type Ends struct {
	// Offsets are those of the regions that were asked. They include partitions that the shards don't know yet.
	Offsets catalog.Offsets
	// Asked and Answered are the asker's clock before and after the question.
	Asked, Answered int64
	// Least is what the shards had merged before the question. Only a log that was truncated ends below it.
	Least Cut
	// Offered is what they had offered then.
	Offered *EventTime
	// CommitTopics have a database's changes, of which the ends may split a transaction. A cut takes those by their time instead.
	CommitTopics []string
	// CommitTimes has that time for each origin, once the shards have reached the ends.
	CommitTimes Times
	// HasCommits says that the cut has a CommitTime of its own. Without CommitTopics, that only tells later cuts how far the changes were.
	HasCommits bool
	// MarkedTopics have only transactions, so they most likely end with a marker, which no point passes. Only a cut in Bulk waits
	// for their last offset. That is right only for a job whose tally finds out if it was a record after all.
	MarkedTopics []string
	// UpTo is 0, or the time of the newest record once the shards had reached the ends. It is set if the cut then waits for CommitTopics.
	UpTo int64
	// ReachedAt is the asker's clock when UpTo was set.
	ReachedAt int64
	// Bulk says that the shards merge the records before the ends as they come, so no earlier cut is possible.
	Bulk bool
}

const (
	// Backlog is the number of records from which a cut is worth taking in bulk.
	Backlog = 1 << 15
	// longestBulk bounds such a cut of a single log, whose job thus shows rows while it catches up.
	longestBulk = 1 << 20
)

// Beyond returns how many offsets some logs have after earlier ones.
func Beyond(offsets, earlier catalog.Offsets) (sum int64) {
	for _, at := range offsets {
		before, _ := earlier.Of(at.Log)
		sum += max(at.Offset-before, 0)
	}
	return sum
}

// InBulk returns the ends for a job that can take a Backlog in bulk.
func (v Survey) InBulk(e Ends) Ends {
	written, common := v.written(e), v.offsets()
	backlog := Beyond(written, common)
	e.Bulk = backlog >= Backlog && v.Told(e) && len(v.Unknown(e)) == 0
	if e.Bulk && len(written) == 1 && backlog > longestBulk && e.CommitTopics == nil {
		return e.Lower(catalog.Offsets{{Log: written[0].Log, Offset: written[0].Offset - backlog + longestBulk}})
	}
	return e
}

// BulkUpTo returns 0, or a time up to which AtEnds has all records before the ends. timestamps is as there.
func (e Ends) BulkUpTo(timestamps bool) int64 {
	switch {
	case !e.Bulk:
		return 0
	case timestamps:
		return e.Asked - 1
	}
	return crdt.MaxTime - 1
}

// Lower returns the ends as a later answer corrects them. A log that ended with an open transaction may now be known to have no record there.
func (e Ends) Lower(later catalog.Offsets) Ends {
	e.Offsets = lists.Map(e.Offsets, func(at catalog.LogOffset) catalog.LogOffset {
		if offset, ok := later.Of(at.Log); ok {
			at.Offset = min(at.Offset, offset)
		}
		return at
	})
	return e
}

// Topics returns those that the next cut has to ask each region about. It leaves out the excused ones.
func (v Survey) Topics() map[crdt.RegionID][]string {
	topics := map[crdt.RegionID][]string{}
	for _, at := range v[0].Offsets {
		if region := at.Log.Region; v.awaits(region) && !slices.Contains(topics[region], at.Log.Topic) {
			topics[region] = append(topics[region], at.Log.Topic)
		}
	}
	return topics
}

// awaits reports whether a cut must have what a region's logs have.
func (v Survey) awaits(region crdt.RegionID) bool {
	return slices.ContainsFunc(v[0].Origins, func(o Origin) bool { return o.Holder.Region == region && !o.Excused && o.Reached != crdt.MaxTime })
}

// Least returns what every later cut must cover.
func (v Survey) Least() (least Cut) {
	for _, s := range v {
		least = least.Max(s.Step).Max(s.Needs)
	}
	return least
}

// HasNews reports whether a cut at the ends could differ from a step.
func (v Survey) HasNews(step Cut) bool {
	for _, s := range v {
		if slices.ContainsFunc(s.Oldest, func(x Time) bool { return v.awaits(x.Origin) }) {
			return true
		}
	}
	times := v.timesAt(v.Newest(), step.Times)
	return v.Gains(Cut{Offsets: v.offsets(), Times: times, Events: v.eventsAt(times, v.Offered())}, step)
}

// Told reports whether the ends are those of all logs that a cut waits for. A region tells none of a log that has stopped or is gone.
func (v Survey) Told(e Ends) bool {
	for _, o := range v.origins() {
		if o.Holder.Topic == "" && v.awaits(o.Holder.Region) { // it has yet to declare its sources
			return false
		}
	}
	return lists.All(v[0].Offsets, func(at catalog.LogOffset) bool {
		next := at.Log
		next.Incarnation++
		_, superseded := v[0].Offsets.Of(next)
		_, told := e.Offsets.Of(at.Log)
		return told || superseded || !v.awaits(at.Log.Region)
	})
}

// written returns the ends of the logs that a cut waits for, if they have any records.
func (v Survey) written(e Ends) catalog.Offsets {
	return lists.Filter(e.Offsets, func(end catalog.LogOffset) bool { return end.Offset > 0 && v.awaits(end.Log.Region) })
}

// Unknown returns the ends of the partitions that have records, and that some shard has not heard of.
func (v Survey) Unknown(e Ends) catalog.Offsets {
	common := v.offsets()
	return lists.Filter(v.written(e), func(end catalog.LogOffset) bool {
		_, known := common.Of(end.Log)
		return !known
	})
}

// Lacks returns the ends that some shard has to reach before they are a cut. Every prefix of a single log is one.
func (v Survey) Lacks(e Ends) catalog.Offsets {
	written, common := v.written(e), v.offsets()
	if len(written) == 1 && !e.Bulk {
		return v.Unknown(e)
	}
	for i, end := range written {
		if !e.Bulk && slices.Contains(e.MarkedTopics, end.Log.Topic) {
			written[i].Offset--
		}
	}
	return lists.Filter(written, func(end catalog.LogOffset) bool {
		offset, known := common.Of(end.Log)
		return !known || offset < end.Offset
	})
}

// Toward returns a number that rises while the shards read a backlog before some ends.
func (v Survey) Toward(e Ends) (sum int64) {
	for _, has := range v.offsets() {
		end, _ := e.Offsets.Of(has.Log)
		sum += min(has.Offset, end)
	}
	return sum
}

// AtEnds returns the cut at some ends, of which the survey Lacks none. It is not ok if a shard has merged more since the question.
//
// Brokers don't answer at the same instant. If the records' times are timestamps, those order the records that were written during the
// question: the cut leaves out the ones that were sent after it began. now is the clock after the survey.
func (v Survey) AtEnds(e Ends, timestamps bool, now int64) (at Cut, ok bool) {
	latestRight := e.Answered // a timestamp that a record of the shards can have
	var within Cut
	for _, has := range v.offsets() {
		clipped := has
		if end, told := e.Offsets.Of(has.Log); told && v.awaits(has.Log.Region) {
			least, _ := e.Least.Offsets.Of(has.Log)
			clipped.Offset = min(has.Offset, max(end, least))
		}
		if !slices.Contains(e.CommitTopics, has.Log.Topic) {
			has = clipped
		}
		at.Offsets, within.Offsets = append(at.Offsets, has), append(within.Offsets, clipped)
	}
	if slices.ContainsFunc(v, func(s *Standing) bool { return !within.Covers(Cut{Offsets: s.Offsets}) }) {
		latestRight = cmp.Or(e.ReachedAt, now) // a timestamp that was ahead does not become right while the cut waits
	}
	least := v.Least().Times
	time := max(cmp.Or(e.UpTo, v.Newest()), least.Latest())
	if timestamps && time <= latestRight && len(v.written(e)) > 1 {
		time = min(time, e.Asked-1)
	}
	at.Times = v.timesAt(time, least)
	at, allChanges := v.withCommitTimes(at, e, time)
	if allChanges && at.Covers(Cut{Offsets: v.offsets()}) {
		e.Offered = v.Offered()
	}
	at.Events = v.eventsAt(at.Times, e.Offered)
	return at, least.Latest() <= time && v.fits(at)
}

// timesAt gives all origins one time, and no earlier ones than least. An excused origin goes only as far as all its partitions have come.
func (v Survey) timesAt(time int64, least Times) Times {
	for _, o := range v.origins() {
		at := time
		if o.Excused {
			at = min(at, o.Reached)
		}
		least = least.Max(Times{{o.Holder.Region, at}})
	}
	return least
}
