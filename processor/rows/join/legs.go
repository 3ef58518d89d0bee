package join

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/rows"
)

// leg is one walk over the records of one input, in which each meets its partners in the other. Its Rule says which rows that gives.
type leg struct {
	pairing.Rule
	input     int
	ago       int64 // it takes the records that are this much earlier than the window
	low, high int64 // bound a partner's time minus the record's
}

// legJoin is the part of a kind in which a record's partners are a range of times: the equi-join and the interval join. This file has its
// pairs, and singles.go its singles.
type legJoin struct {
	*pairer
	legs    []leg
	meeting pairing.Run // of the records that meet their partners

	touched, sample []rows.Kept
	had, has        []bool
}

// addLeg adds a leg, unless it gives no rows.
func (j *legJoin) addLeg(l leg) {
	if l.Pairs || l.Singles {
		j.legs = append(j.legs, l)
	}
}

// ownTimes returns the least and the greatest time of the records that a leg takes.
func (j *legJoin) ownTimes(l *leg) (from, to int64) {
	return j.firstOwn(l), min(j.in.End, rows.Far) - 1 - l.ago
}

// firstOwn returns the time of the earliest record that a leg takes in the present window. The first window after a seam also takes
// the open records whose last chance has passed, and none takes those that are settled.
func (j *legJoin) firstOwn(l *leg) int64 {
	from := max(j.in.Start, -rows.Far) - l.ago
	if j.seam == nil || !l.Singles {
		return from
	}
	open := j.seam.Open(l.input)
	if j.in.Start == j.seam.At && open != crdt.MinTime {
		return open
	}
	return max(from, open)
}

// own returns the records that a leg takes.
func (j *legJoin) own(l *leg) rows.Scan {
	from, to := j.ownTimes(l)
	first, last := j.namedTimes()
	if l.input == 1 && l.Pairs { // those are the times of its partners
		first, last = first-l.high, last-l.low
	}
	from, to = max(from, first), min(to, last)
	if l.input == 1 && j.named == nil { // their partners of the same times lie before them, and a cursor is slow to go back
		partners := j.in.Scan(0, from+max(l.low, 0), to+min(l.high, 0))
		partners.Next()
	}
	return j.scanNamed(l.input, from, to)
}

// meet calls each with a record of a run and some of its partners, until it has had them all or returns false. It reads the partners of
// the whole run once, so a hot key's pages are not read for each record. open is Scan or probeAny.
func (j *legJoin) meet(l *leg, run []rows.Kept, open func(input int, from, to int64) rows.Scan, each func(i int, partners []rows.Kept) bool) {
	if j.null {
		return
	}
	all := open(1-l.input, run[0].Time+l.low, run[len(run)-1].Time+l.high)
	for some := all.Next(); len(some) > 0; some = all.Next() {
		for i := range run {
			if partners := rows.Between(some, run[i].Time+l.low, run[i].Time+l.high); len(partners) > 0 && !each(i, partners) {
				return
			}
		}
	}
}

// probeAny is that of the Scanner, unless the join has `on`: the order decides which of its errors are met.
func (j *legJoin) probeAny(input int, from, to int64) rows.Scan {
	if j.join.On != nil {
		return j.in.Probe(input, from, to)
	}
	return j.in.ProbeAny(input, from, to)
}

// runLegs makes all rows of the present key and window.
func (j *legJoin) runLegs() {
	for i := range j.legs {
		j.run(&j.legs[i])
	}
}

// run makes the rows of a leg.
func (j *legJoin) run(l *leg) {
	own := j.own(l)
	for run := own.Next(); len(run) > 0; run = own.Next() {
		if l.Pairs {
			j.pairUp(l, run)
		} else {
			j.search(l, run)
		}
		for i := range j.meeting.Singles {
			j.alone(l.input, &run[i])
		}
	}
}

// pairUp makes a row of each record of a run with each of its partners, and notes which have any.
func (j *legJoin) pairUp(l *leg, run []rows.Kept) {
	j.meeting.Begin(l.Rule, len(run))
	j.meet(l, run, j.in.Scan, func(i int, partners []rows.Kept) bool {
		copy(j.side(l.input), run[i].Values)
		return j.meeting.Meet(i, len(partners), func(k int) (bool, error) {
			paired := j.pairWith(l.input, &run[i], &partners[k])
			return paired, j.in.Err
		}) == nil
	})
}

// changePairs tells the pairs of a leg that have changed: those of its changed records with all partners, and those of its other
// records with changed partners.
func (j *legJoin) changePairs(l *leg) {
	from, to := j.ownTimes(l)
	for run := range j.marked.runs(l.input, from, to) {
		j.meet(l, run, j.in.Scan, func(i int, partners []rows.Kept) bool {
			for k := range partners {
				j.changePair(l.input, &run[i], &partners[k])
			}
			return j.in.Err == nil
		})
	}
	if j.null {
		return
	}
	for partners := range j.marked.runs(1-l.input, from+l.low, to+l.high) {
		own := j.in.Scan(l.input, max(from, partners[0].Time-l.high), min(to, partners[len(partners)-1].Time-l.low))
		for run := own.Next(); len(run) > 0; run = own.Next() {
			for i := range run {
				near := rows.Between(partners, run[i].Time+l.low, run[i].Time+l.high)
				for k := 0; k < len(near) && run[i].Only == rows.Always; k++ {
					j.changePair(l.input, &run[i], &near[k])
				}
			}
		}
	}
}
