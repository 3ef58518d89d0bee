package backfill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// LogStart is where a partition begins whose first records were deleted.
type LogStart struct {
	catalog.LogOffset
	Timestamp int64 // of its first record
}

// loss is what a replay of one input can't read.
type loss struct {
	sufficiency Sufficiency
	what        string          // for messages; "" if it lacks nothing
	until       int64           // a time after the events that it lacks
	region      crdt.RegionID   // whose records can't be read at all, if any
	unreadable  bool            // some region's can't be read now
	unchecked   bool            // it may lack rows of a table that the old filter rejects
	starts      catalog.Offsets // of its partitions that have lost records
}

func (l *loss) add(until int64, what string, args ...any) {
	if until > l.until {
		l.until, l.what = until, fmt.Sprintf(what, args...)
	}
}

// RereadAll fails unless a replay of the serving generation's own plan has all that it needs. It returns the Inheritance.Starts of one.
func (c Change) RereadAll() (starts catalog.Offsets, err error) {
	c.NoCopy = ""
	for i := range c.Job.Sources() {
		l, err := c.lossOf(Input{Match: &inherit.Match{From: i}, Source: &c.Job.Sources()[i]})
		switch {
		case err != nil:
			return nil, err
		case l.sufficiency != Enough:
			return nil, errors.New(cmp.Or(l.what, "not every region has said what its topics retain"))
		case l.what == "":
			starts = starts.Max(l.starts)
		}
	}
	return starts, nil
}

// lossOf finds out what a replay of an input would lack.
func (c Change) lossOf(in Input) (loss, error) {
	l := loss{until: crdt.MinTime}
	if in.Source.Clock || in.Source.Tallies { // the next tick is all that a clock needs, and a tally says itself what it lacks
		return l, nil
	}
	for _, start := range c.Starts {
		if start.Log.Topic == in.Source.Topic {
			l.starts = append(l.starts, start.LogOffset)
			l.add(c.deletedUntil(in.Source, start), "Kafka has deleted the records of %s before offset %d", start.Log, start.Offset)
		}
	}
	l.starts = l.starts.Max(nil)
	if in.Source.Table && len(l.starts) > 0 { // only the state tells which rows have needed those records
		if err := c.CaughtUp(l.starts); err != nil {
			return l, err
		}
	}
	if l.until == catalog.NeverWhole && c.NeededRows != nil && c.Serving.Plan.Sources()[in.From].Table {
		needed, err := c.NeededRows(in.From, l.starts)
		if err != nil {
			return l, err
		}
		l.what = fmt.Sprintf("Kafka has deleted the records of %d of the table's rows", needed)
		if needed == 0 {
			l.until, l.what = crdt.MinTime, ""
			l.unchecked = c.forgetsFiltered(in)
		}
	}
	for _, origin := range c.Serving.Origins() {
		for at := range c.Serving.Sources(origin) {
			if int(at.Source.Input) == in.From && c.Serving.Keeps(at) {
				c.addUnreadable(&l, in.Source, at)
			}
		}
	}
	if whole := switching.ThroughStages(c.Job, l.until); whole > c.Start {
		l.sufficiency = max(l.sufficiency, c.Suffices(whole+c.Job.SessionGap()))
	}
	return l, nil
}

// forgetsFiltered reports whether a table's state may not tell the rows that its filter rejects from deleted ones. A copy may come from
// a generation that could not.
func (c Change) forgetsFiltered(in Input) bool {
	stage, input := c.Serving.Plan.ReaderOf(in.From)
	patching := stage.Patching(input)
	copied := c.State.Catalog().Inheritance(c.Serving.ID).Converts(in.From)
	return stage.Inputs[input].Where != nil && (patching == nil || !patching.MarksFiltered || (copied && in.Widens))
}

// deletedUntil returns a time after every deleted event that a replay would miss in a partition.
func (c Change) deletedUntil(in *plan.Input, start LogStart) int64 {
	read, known, had := int64(crdt.MaxTime), false, false
	var lead int64
	for at := range c.Serving.Sources(start.Log.Region) {
		if catalog.LogOf(at.Source) != start.Log {
			continue
		}
		lead = max(lead, at.Point.Lead.Most)
		known, had = true, had || at.First == nil || at.First.Offset < start.Offset
		if at.Point.Offset >= start.Offset {
			read = min(read, c.Serving.AfterEvents(at))
		}
	}
	switch {
	case in.Table && had:
		return catalog.NeverWhole
	case in.Table, known && !had && c.Start >= c.State.Catalog().Generation(c.Serving.ID).Start:
		return crdt.MinTime // the job has never had them
	case in.Startup.Mode == plan.FromTimestamp && in.Startup.Timestamp > start.Timestamp, in.Startup.Transient() && !known:
		return crdt.MinTime
	}
	return switching.LostUntil(in, read, lead, start.Timestamp)
}

// addUnreadable adds the records of a source that its own region can't read again.
func (c Change) addUnreadable(l *loss, in *plan.Input, at *shard.SourceState) {
	origin, until := at.Source.Region, min(c.Serving.AfterEvents(at), catalog.NeverWhole)
	if in.Table {
		until = catalog.NeverWhole
	}
	missed, sealed := c.State.Missed(origin), c.State.Seals().Sealed(catalog.LogOf(at.Source))
	switch {
	case missed && c.NoCopy != "" && c.Mirrored(origin):
		return
	case !missed && !sealed && !slices.Contains(c.Silent, origin):
		return
	case slices.Contains(c.Dropped, origin):
	case sealed:
		l.region = origin
		l.add(until, "the partition %s was sealed", at.Source)
	case c.State.Regions().Removed(origin), missed && slices.Contains(c.Without, origin):
		l.region = origin
		l.add(until, "region %s can't read its records again", origin)
	}
	l.sufficiency = Acceptable
	l.unreadable = l.unreadable || missed
}
