package catalog

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// Assignment says which generation serves a row. Its cutovers divide each partition into ranges of offsets, and each range has a
// timeline. Without cutovers, the row's window alone decides. An Assignment is immutable.
type Assignment struct {
	Cutovers []Cutover
	Timeline Timeline // of the records after all cutovers
}

// AllTo returns the Assignment in which one generation serves all rows.
func AllTo(id crdt.GenerationID) Assignment {
	return Assignment{Timeline: Timeline{{crdt.MinTime, id}}}
}

// Assignment returns that of the job's rows.
func (l Lineage) Assignment() Assignment { return Assignment{l.Cutovers, l.Timeline} }

// Assign replaces the job's Assignment.
func (l *Lineage) Assign(a Assignment) { l.Cutovers, l.Timeline = a.Cutovers, a.Timeline }

// Timelines lists those of all ranges, in order.
func (a Assignment) Timelines() []Timeline {
	return append(lists.Map(a.Cutovers, func(c Cutover) Timeline { return c.Before }), a.Timeline)
}

// rangeOf returns the number of the range that has a record.
func (a Assignment) rangeOf(source crdt.Source, offset int64) int {
	for i := range a.Cutovers {
		if end, _ := a.Cutovers[i].Offsets.Of(source); offset < end {
			return i
		}
	}
	return len(a.Cutovers)
}

func (a Assignment) timeline(number int) Timeline {
	if number < len(a.Cutovers) {
		return a.Cutovers[number].Before
	}
	return a.Timeline
}

// OfRow returns the generation that serves a row. One whose name has no offset is from before the first cutover.
func (a Assignment) OfRow(names plan.Provenance, end int64, key []byte) crdt.GenerationID {
	if len(a.Cutovers) > 0 {
		if source, offset, ok := names.Of(key); ok {
			return a.timeline(a.rangeOf(source, offset)).At(end)
		}
	}
	return a.timeline(0).At(end)
}

// OfForeignRow is OfRow for a row that any generation may have named. It returns zero if that leaves the topic in doubt, and the topic matters.
func (a Assignment) OfForeignRow(names plan.Provenance, end int64, key []byte) crdt.GenerationID {
	if !a.Divides(end) {
		return a.Timeline.At(end)
	}
	source, offset, ok := names.Of(key)
	if ok && lists.All(a.Cutovers, func(c Cutover) bool { return c.SameNames }) {
		return a.OfRow(names, end, key)
	}
	mayPrecede := func(at LogOffset) bool {
		source.Topic = at.Log.Topic
		return at.Log == source && offset < at.Offset
	}
	if !ok || slices.ContainsFunc(a.Cutovers, func(c Cutover) bool { return slices.ContainsFunc(c.Offsets, mayPrecede) }) {
		return crdt.GenerationID{}
	}
	return a.Timeline.At(end)
}

// Divides reports whether the rows of the windows with an end go by their offsets.
func (a Assignment) Divides(end int64) bool {
	return slices.ContainsFunc(a.Cutovers, func(c Cutover) bool { return c.Before.At(end) != a.Timeline.At(end) })
}

// Serves reports whether a generation serves any rows.
func (a Assignment) Serves(id crdt.GenerationID) bool {
	return a.Timeline.Serves(id) || slices.ContainsFunc(a.Cutovers, func(c Cutover) bool { return c.Before.Serves(id) })
}

// Limit returns up to which offsets a generation has to read for the ranges that have ended.
func (a Assignment) Limit(id crdt.GenerationID) (limit Offsets) {
	for _, c := range a.Cutovers {
		if c.Before.Serves(id) {
			limit = limit.Max(c.Offsets)
		}
	}
	return limit
}

// Segments yields the segments of all ranges, each with the end of its last window that has rows.
func (a Assignment) Segments() iter.Seq2[Segment, int64] {
	return func(yield func(Segment, int64) bool) {
		for number, t := range a.Timelines() {
			for i, s := range t {
				upTo := int64(crdt.MaxTime)
				if i+1 < len(t) {
					upTo = t[i+1].After
				}
				if number < len(a.Cutovers) {
					upTo = min(upTo, a.Cutovers[number].Until)
				}
				if s.After < upTo && !yield(s, upTo) {
					return
				}
			}
		}
	}
}

// Stretches is Timeline.Stretches for the Segments.
func (a Assignment) Stretches(id crdt.GenerationID) iter.Seq2[int64, int64] {
	return func(yield func(after, upTo int64) bool) {
		for s, upTo := range a.Segments() {
			if s.Generation == id && !yield(s.After, upTo) {
				return
			}
		}
	}
}

// LastWindow returns the end of a generation's last stretch, or crdt.MinTime if it has none.
func (a Assignment) LastWindow(id crdt.GenerationID) int64 {
	last := int64(crdt.MinTime)
	for _, upTo := range a.Stretches(id) {
		last = max(last, upTo)
	}
	return last
}

// WindowsOf returns a timeline that gives a generation every window in which it may serve a row. It does not rely on Until, since a
// record below the horizon is carried into a later window.
func (a Assignment) WindowsOf(id crdt.GenerationID) Timeline {
	return a.flatten(func(end int64) crdt.GenerationID {
		if slices.ContainsFunc(a.Cutovers, func(c Cutover) bool { return c.Before.At(end) == id }) {
			return id
		}
		return a.Timeline.At(end)
	})
}

// Undivided returns a timeline in which the windows that have rows of several generations belong to none.
func (a Assignment) Undivided() Timeline {
	return a.flatten(func(end int64) crdt.GenerationID {
		id := a.Timeline.At(end)
		if slices.ContainsFunc(a.Cutovers, func(c Cutover) bool { return end <= c.Until && c.Before.At(end) != id }) {
			return crdt.GenerationID{}
		}
		return id
	})
}

// Outline returns a timeline that gives each window to the first generation which has rows in it.
func (a Assignment) Outline() Timeline {
	return a.flatten(func(end int64) crdt.GenerationID {
		if c, ok := lists.Find(a.Cutovers, func(c Cutover) bool { return end <= c.Until }); ok {
			return c.Before.At(end)
		}
		return a.Timeline.At(end)
	})
}

// flatten makes one timeline of those of all ranges. choose returns the generation of the windows with an end.
func (a Assignment) flatten(choose func(end int64) crdt.GenerationID) Timeline {
	if len(a.Cutovers) == 0 {
		return a.Timeline
	}
	times := lists.Map(a.Cutovers, func(c Cutover) int64 { return c.Until })
	for _, s := range slices.Concat(a.Timelines()...) {
		times = append(times, s.After)
	}
	slices.Sort(times)
	return Timeline(lists.Map(times, func(after int64) Segment { return Segment{after, choose(after + 1)} })).merged()
}

// Pairs yields the timeline that some records have in a with the one that they have in next, for all records.
func (a Assignment) Pairs(next Assignment) iter.Seq2[Timeline, Timeline] {
	pairs := [][2]int{{len(a.Cutovers), len(next.Cutovers)}}
	for _, c := range slices.Concat(a.Cutovers, next.Cutovers) {
		for _, at := range c.Offsets {
			pair := [2]int{a.rangeOf(at.Log, at.Offset-1), next.rangeOf(at.Log, at.Offset-1)}
			if at.Offset > 0 && !slices.Contains(pairs, pair) {
				pairs = append(pairs, pair)
			}
		}
	}
	return func(yield func(before, after Timeline) bool) {
		for _, pair := range pairs {
			if !yield(a.timeline(pair[0]), next.timeline(pair[1])) {
				return
			}
		}
	}
}

// FirstGain returns the time after which next first gives a generation rows that a does not, or crdt.MaxTime.
func (a Assignment) FirstGain(next Assignment, id crdt.GenerationID) int64 {
	first := int64(crdt.MaxTime)
	for before, after := range a.Pairs(next) {
		for _, s := range slices.Concat(before, after) {
			if after.At(s.After+1) == id && before.At(s.After+1) != id {
				first = min(first, s.After)
			}
		}
	}
	return first
}

// Switched is Timeline.Switched for all records.
func (a Assignment) Switched(after int64, to crdt.GenerationID) Assignment {
	return a.edited(func(t Timeline) Timeline { return t.Switched(after, to) }).merged()
}

// CutOver returns the Assignment in which the cutover's generation serves all records from its offsets on.
func (a Assignment) CutOver(c Cutover) Assignment {
	c.Before = a.Timeline
	a.Cutovers = append(slices.Clip(a.Cutovers), c)
	return a.SinceLastCutover(c.Generation)
}

// SinceLastCutover returns the Assignment in which a generation serves the last range.
func (a Assignment) SinceLastCutover(id crdt.GenerationID) Assignment {
	return Assignment{a.Cutovers, AllTo(id).Timeline}.merged()
}

// WithoutCutover takes back the last cutover, if that was decided under the hold of the Lineage with an id.
func (a Assignment) WithoutCutover(held crdt.GenerationID) (_ Assignment, found bool) {
	last := len(a.Cutovers) - 1
	if last < 0 || a.Cutovers[last].Held != held {
		return a, false
	}
	return Assignment{a.Cutovers[:last], a.Cutovers[last].Before}, true
}

func (a Assignment) without(id crdt.GenerationID) Assignment {
	return a.edited(func(t Timeline) Timeline { return t.without(id) }).merged()
}

// edited applies an edit to each timeline, in order.
func (a Assignment) edited(edit func(Timeline) Timeline) Assignment {
	cutovers := slices.Clone(a.Cutovers)
	for i := range cutovers {
		cutovers[i].Before = edit(cutovers[i].Before)
	}
	return Assignment{cutovers, edit(a.Timeline)}
}

// merged joins neighbouring ranges that have the same timeline.
func (a Assignment) merged() Assignment {
	var kept []Cutover
	for _, c := range a.Cutovers {
		if last := len(kept) - 1; last >= 0 && slices.Equal(kept[last].Before, c.Before) {
			c.Offsets = c.Offsets.Max(kept[last].Offsets)
			c.Until = max(c.Until, kept[last].Until)
			c.SameNames = c.SameNames && kept[last].SameNames
			kept = kept[:last]
		}
		kept = append(kept, c)
	}
	if last := len(kept) - 1; last >= 0 && slices.Equal(kept[last].Before, a.Timeline) {
		kept = kept[:last]
	}
	return Assignment{kept, a.Timeline}
}

// Equal reports whether two Assignments say the same.
func (a Assignment) Equal(o Assignment) bool {
	return slices.Equal(a.Timeline, o.Timeline) && slices.EqualFunc(a.Cutovers, o.Cutovers, Cutover.equal)
}

// AppendTo appends bytes to compare it by. Without cutovers they are those of the timeline.
func (a Assignment) AppendTo(b []byte) []byte {
	if b = a.Timeline.AppendTo(b); len(a.Cutovers) > 0 {
		b = appendCutovers(b, a.Cutovers)
	}
	return b
}
