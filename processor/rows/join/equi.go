package join

import (
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// The equi-join (plan.InWindow).
//
// Inputs: two, each a topic, a table or an earlier stage. Both have the join key as their key, so equal keys are on the same shard.
//
// State: the records of both inputs, each in a slot or a bundle. Pairs are not stored. The slot's time is the end of the tumbling or global
// window. Its key is the join key and then the record's name: input, event time, id. Its cell has the columns that the join reads.
//
// Invariant: a window has one row for each two of its records, one of each input, that have equal keys and satisfy `on`. A key with a null
// matches nothing. A pair is named after its two records, so an update of their values changes the row and keeps its key.
// A table's withheld row gives no row, and neither do the records that it may be the only partner of.
//
// Example: an inner join of the tables l and r by id, which selects (l.n, r.n).
//
//	input              output
//	+l(id=1, n=0)      none
//	+r(id=1, n=10)     +(0, 10)
//	l.n becomes 1      -(0, 10)  +(1, 10)
//	-r(id=1)           -(1, 10)
//
// Path of a change, after the steps in rows/changes.go:
//  1. Reader.Changes (reader.go) calls changeKey for each marked key. That enters each marked window, and calls equiJoin.change.
//  2. marked.read (marked.go) reads the changed slots. The Scanner gives each record its moment: before, after or always. An update is
//     one record of the moment after, whose Was is the old version. If both inputs have changed, the whole key is scanned for the changed
//     records instead, except in a semi or anti join.
//  3. An outer, semi or anti join calls changeAlone (singles.go) for a leg's singles, before that leg's pairs.
//  4. changePairs (legs.go) pairs the changed records of the first input with all their partners, and then its unchanged records with the
//     changed partners. So each affected pair is found once.
//  5. changePair (pairer.go) takes the pair at both moments. For each at which both records exist, tell chooses Withdraw or Add, and pairWith
//     evaluates `on`. Then give evaluates the select list, and emits the row.
//
// Path of a whole window: Reader.Rows and joinKey (reader.go), equiJoin.all, runLegs and pairUp (legs.go), and again pairWith.

// equiJoin has a leg for each input that gives rows. Neither bounds the times of partners.
type equiJoin struct{ legJoin }

func newEquiJoin(p *pairer) *equiJoin {
	p.in.KeepsWithheld = p.join.Type != plan.Inner && p.join.Type != plan.Semi
	j := &equiJoin{legJoin{pairer: p}}
	j.addLeg(leg{input: 0, low: -2 * rows.Far, high: 2 * rows.Far, Rule: pairing.RuleOf(p.join.Type, 0)})
	j.addLeg(leg{input: 1, low: -2 * rows.Far, high: 2 * rows.Far, Rule: pairing.RuleOf(p.join.Type, 1).WithoutPairs()})
	return j
}

func (j *equiJoin) all() {
	if !j.partnerless() {
		j.runLegs()
	}
}

// partnerless reports whether the present key can have no row of an inner or semi join, however many records its first input has.
func (j *equiJoin) partnerless() bool {
	if j.join.Type != plan.Inner && j.join.Type != plan.Semi {
		return false
	}
	// Look at the first input first: its slots come first, and a cursor is slow to go back. But if the second is a table, look only
	// there: where it lacks the key, the first input is never read.
	return j.null || (!j.stage.Inputs[1].Table && j.lacks(0)) || j.lacks(1)
}

// lacks reports whether an input has no record of the present key.
func (j *equiJoin) lacks(input int) bool { return j.in.Scan(input, -rows.Far, rows.Far).Count(0) == 0 }

func (j *equiJoin) change() {
	if j.changesMeetNothing() {
		return
	}
	if j.in.Marked[0] && j.in.Marked[1] && !j.join.Type.Filters() { // each input is read whole for the sake of the other
		j.marked.scanWhole(0)
		j.marked.scanWhole(1)
	}
	j.marked.read()
	if !j.marked.inWindow() {
		return
	}
	for i := range j.legs {
		l := &j.legs[i]
		// Singles go first: a pair that replaces a single may give the next stage the same, and the relay cancels the two only if the
		// withdrawal comes first.
		if l.Singles {
			j.changeAlone(l, j.doubtOf(l))
		}
		if l.Pairs {
			j.changePairs(l)
		}
	}
}

// changesMeetNothing reports whether an inner join has an unchanged input without a record of the present key and window. The changed
// records then need not be read.
func (j *equiJoin) changesMeetNothing() bool {
	if j.join.Type != plan.Inner {
		return false
	}
	for input, marked := range j.in.Marked {
		if !marked {
			return j.null || j.lacks(input)
		}
	}
	return false
}

// doubtOf returns which records of a leg may have got their first partner, or lost their last.
func (j *equiJoin) doubtOf(l *leg) doubt {
	if !j.partnersChange(l) || j.keepsPartners(l) {
		return noDoubt
	}
	return j.nearChanges(l)
}

// keepsPartners reports whether one look tells that no record has got its first partner, or lost its last.
func (j *equiJoin) keepsPartners(l *leg) bool {
	if j.join.On != nil {
		return false
	}
	j.in.Moment = rows.Before
	had := j.in.Probe(1-l.input, -rows.Far, rows.Far).Count(0) > 0
	j.in.Moment = rows.After
	has := j.in.Probe(1-l.input, -rows.Far, rows.Far).Count(0) > 0
	j.in.Moment = rows.Always
	return had == has
}
