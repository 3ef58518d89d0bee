// Package digest compares two copies of one origin's cells of a shard. Overlap says which cells must be equal, although the copies
// stand at different points and horizons. Compare walks both by digests, and narrows a difference down to its cell. It is pure.
package digest

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
)

// Head says what a copy's cells are a function of.
type Head struct {
	Meaning [32]byte // of the generation
	Horizon int64
	Points  crdt.Frontier // of the origin's sources
	// Passed holds those points of the other copy that this one has passed through on the way to its own.
	Passed crdt.Frontier
}

// Range is the slots whose times are in (Above, Through], and that follow After if that is set.
type Range struct {
	Above, Through int64
	After          *crdt.Slot
}

// Everything is the Range of all slots.
func Everything() Range { return Range{Above: crdt.MinTime, Through: crdt.MaxTime} }

// Empty reports whether no slot can lie in the range.
func (r Range) Empty() bool { return r.Above >= r.Through }

// Within returns the part of r whose times are in o.
func (r Range) Within(o Range) Range {
	r.Above, r.Through = max(r.Above, o.Above), min(r.Through, o.Through)
	return r
}

// Why two copies can't be compared at all.
var (
	ErrMeaning = errors.New("the regions run different jobs under this name, so the audit can't compare their results: check the job in each region with watershed job show")
	ErrSources = errors.New("one region has counted records of a source that the other does not know yet, so their results can't be compared: run the audit again later")
	ErrHistory = errors.New("nothing proves that the regions have read the same records: the audit found no matching record hash at a common offset, so it can't compare their results. Run the audit again later")
)

// Overlap returns the slots in which two copies must hold the same bytes. Those are above both horizons. A source that stands at
// different points allows only the slots that are closed to all its records after the lower point.
func Overlap(a, b Head, lateness int64) (Range, error) {
	if a.Meaning != b.Meaning {
		return Range{}, ErrMeaning
	}
	if lacksRecords(a.Points, b.Points) || lacksRecords(b.Points, a.Points) {
		return Range{}, ErrSources
	}
	r := Range{Above: max(a.Horizon, b.Horizon), Through: crdt.MaxTime}
	for source, p := range a.Points {
		q, ok := b.Points[source]
		if !ok || SamePrefix(p, q) {
			continue
		}
		lower, passed := p, b.Passed
		if q.Offset < p.Offset {
			lower, passed = q, a.Passed
		}
		// A log that was cut and written again has two histories, until it is sealed.
		if proved, ok := passed[source]; (!ok || proved != lower) && !SamePrefix(p, q) {
			return Range{}, ErrHistory
		}
		r.Through = min(r.Through, closedAt(lower.Watermark, lateness))
	}
	return r, nil
}

// SamePrefix reports whether two points follow the same records, with the same outcomes.
func SamePrefix(p, q crdt.Point) bool { return p.End() == q.End() }

// Unread reports whether no record lies before a point.
func Unread(p crdt.Point) bool { return p.Counts == crdt.Counts{} }

// lacksRecords reports whether theirs has records of a source that own does not know.
func lacksRecords(own, theirs crdt.Frontier) bool {
	for source, p := range theirs {
		if _, ok := own[source]; !ok && !Unread(p) {
			return true
		}
	}
	return false
}

// closedAt returns the greatest slot time that takes no record after a watermark. For every kind of window, a slot's time is at
// least the end by which its records are judged late.
func closedAt(watermark, lateness int64) int64 {
	if watermark == crdt.MaxTime || watermark <= crdt.MinTime+lateness { // a source that has ended says nothing of further records
		return crdt.MinTime
	}
	return watermark - lateness
}
