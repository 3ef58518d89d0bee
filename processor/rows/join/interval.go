package join

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// The interval join (plan.Interval).
//
// Inputs: two streams of events with the same key, and the bounds Low and High of the second record's time minus the first's.
//
// State: as in an equi-join (equi.go), but time is cut into slices. A record is stored once, in the slice of its event time. The stage's window is a
// hopping one that covers a slice and all earlier ones within the join's reach. Those slices are its lanes, and its rows are the last lane's.
//
// Invariant: two records with equal keys are partners if their times are within the bounds and they satisfy `on`. Each row is in exactly one
// window: a pair in the slice of its later record, and a single in the slice of its last chance, the latest time that a partner can have.
// That is never before the record's own time. So no row depends on a slice after its own.
//
// Example: a left join of impressions i with the clicks c that follow within 10 s, for one key, in slices of 5 s.
//
//	input           output
//	+i1 at 2 s      +(i1, null) in [10,15), which has its last chance, 12 s
//	+c1 at 7 s      +(i1, c1) in [5,10)  -(i1, null) in [10,15)
//	+c2 at 13 s     none: it is 11 s after i1
//	+i2 at 4 s      +(i2, c1) in [5,10)  +(i2, c2) in [10,15)
//
// newIntervalJoin makes up to four legs (legs.go). Two make pairs: the slice's records of one input look back for partners in the other. For equal
// times only the second input does. Two make singles: they take the records whose last chance is in the slice. The example has two legs:
// clicks look back 10 s for impressions, and the impressions of 10 s ago look ahead for any click.
//
// Path of a change, after the steps in rows/changes.go:
//  1. The mark covers every window that has the record's slice as a lane. For c1 these end at 10, 15 and 20 s.
//  2. Reader.Changes (reader.go) calls changeKey, which enters each of these windows, and calls intervalJoin.change.
//  3. marked.read (marked.go) reads the changed slots, once for all windows. The Scanner gives each record its moment: before, after or always.
//  4. For a leg with pairs, changePairs (legs.go) pairs the leg's changed records with all partners within its low and high, and then its
//     unchanged records with the changed partners. A scan for partners visits only the lanes in those bounds, and may skip lanes that are
//     known to lack the key (rows.Filters). So c1 finds i1 in the window that ends at 10 s.
//  5. changePair (pairer.go) withdraws the pair's old row and adds its new one, as far as they exist.
//  6. For a leg with singles, changeAlone (singles.go) finds the records that have got their first partner, or lost their last. So i1 loses
//     its single in the window that ends at 15 s.
//
// Path of a whole window: Reader.Rows and joinKey (reader.go), intervalJoin.all, then runLegs (legs.go).

// intervalJoin has up to four legs, and reads a lane for each slice within its reach.
type intervalJoin struct{ legJoin }

func newIntervalJoin(p *pairer) *intervalJoin {
	j := &intervalJoin{legJoin{pairer: p}}
	j.timed = true
	low, high := p.join.Low, p.join.High
	first, second := pairing.RuleOf(p.join.Type, 0), pairing.RuleOf(p.join.Type, 1)
	pairs := pairing.Rule{Pairs: first.Pairs}
	both := p.join
	if p.seam != nil { // records that are alone look for partners in the intervals of both versions
		both = p.seam.Union(p.join)
	}

	// A pair belongs to the slice of its later record, or of the second one if their times are equal. A record that is alone belongs to
	// the slice of its last chance. The legs that look for partners in the first input come first, as its slots do.
	before := int64(-1)
	firstWaits, secondWaits := p.join.Wait(0), p.join.Wait(1)
	if high >= 0 {
		j.addLeg(leg{input: 1, low: -high, high: min(-low, 0), Rule: pairs})
	}
	j.addLeg(leg{input: 1, ago: secondWaits, low: -both.High, high: -both.Low, Rule: second.WithoutPairs()})
	if low <= before {
		j.addLeg(leg{input: 0, low: low, high: min(high, before), Rule: pairs})
	}
	j.addLeg(leg{input: 0, ago: firstWaits, low: both.Low, high: both.High, Rule: first.WithoutPairs()})

	j.in.ReadSlices(lists.Map(j.legs, func(l leg) int64 { return l.ago }), p.seam)
	return j
}

func (j *intervalJoin) all() { j.runLegs() }

func (j *intervalJoin) change() {
	j.marked.read()
	if !j.marked.inWindow() {
		return
	}
	for i := range j.legs {
		if l := &j.legs[i]; l.Singles {
			j.changeAlone(l, j.doubtOf(l))
		} else {
			j.changePairs(l)
		}
	}
}

// doubtOf returns which records of a leg may have got their first partner, or lost their last.
func (j *intervalJoin) doubtOf(l *leg) doubt {
	if !j.partnersChange(l) {
		return noDoubt
	}
	d := j.nearChanges(l)
	d.unsure = j.skipPartnered(l, d.first, d.last)
	return d
}

// skipPartnered returns a time before which all records of a leg in [from, to] have an unchanged partner, so that none of
// them is alone at either moment. The latest such partner serves the most records. Cursors can't step back, so it gallops.
func (j *intervalJoin) skipPartnered(l *leg, from, to int64) int64 {
	if j.join.On != nil || j.seam != nil || !j.hasRecords(l.input, from, to) {
		return from
	}
	earliest, latest := from+l.low, from+l.high // the partners of the first record
	best := min(to+l.low, latest)               // no later one serves more
	if time, found := firstUnchanged(j.probeAny(1-l.input, best, latest)); found {
		return time - l.low + 1
	}
	for back, since := int64(0), best; since > earliest; back = 4*back + record.BundleTimes {
		since = max(record.BundleTime(best)-back, earliest)
		if time, found := firstUnchanged(j.in.Probe(1-l.input, since, best)); found {
			return time - l.low + 1
		}
	}
	return from
}

// hasRecords reports whether an input has a record in [from, to] at either moment.
func (j *intervalJoin) hasRecords(input int, from, to int64) bool {
	return j.marked.holds(input, from, to) || j.probeAny(input, from, to).Count(0) > 0
}

// firstUnchanged returns the latest time of an unchanged record in the first of a scan's runs that has one.
func firstUnchanged(s rows.Scan) (time int64, found bool) {
	for run := s.Next(); len(run) > 0; run = s.Next() {
		for i := range slices.Backward(run) {
			if run[i].Only == rows.Always {
				return run[i].Time, true
			}
		}
	}
	return 0, false
}
