package join

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/rows"
)

// Outer, semi and anti joins (plan.JoinType).
//
// Inputs and state: those of the equi-join or interval join. No count of partners is stored. Range joins and lookups have these types too,
// with paths of their own.
//
// Invariant: a record of the first input is a single if it has no partner (left, full, anti), or if it has any (semi). A full join also gives
// the second input's records without a partner. Semi and anti joins give no pairs. pairing.Rule decides all of this.
//
// Example: an equi-join of a with b, for one key.
//
//	input      left join                          semi join   anti join
//	+a         +(a, null)                         none        +a
//	+b1        -(a, null)  +(a, b1)               +a          -a
//	+b2        +(a, b2)                           none        none
//	-b1 -b2    +(a, null)  -(a, b1)  -(a, b2)     -a          +a
//
// Path of a change: the kind's change calls changeAlone. That takes the changed records, and the unchanged ones that a changed partner
// matches or did match (the kind's doubtOf, then touchedOf). changeSingles calls singlesAt for both moments, which probes for any partner
// with search. tellSingle (pairer.go) withdraws the single that a record was, and adds the one that it is.

// doubt has the times [first, last] of a leg's records that a changed partner may have given their first partner, or taken their last.
// Those before unsure are known to have an unchanged one.
type doubt struct{ first, unsure, last int64 }

var noDoubt = doubt{rows.Far, rows.Far, -rows.Far}

// partnersChange reports whether any partner of a leg's records may have changed.
func (j *legJoin) partnersChange(l *leg) bool { return !j.null && j.in.Marked[1-l.input] }

// nearChanges returns the doubt that the times of the changed partners leave. It may be empty.
func (j *legJoin) nearChanges(l *leg) doubt {
	from, to := j.ownTimes(l)
	first, last := noDoubt.first, noDoubt.last
	for partners := range j.marked.runs(1-l.input, from+l.low, to+l.high) {
		first = min(first, partners[0].Time-l.high)
		last = max(last, partners[len(partners)-1].Time-l.low)
	}
	first = max(from, first)
	return doubt{first: first, unsure: first, last: min(to, last)}
}

// changeAlone tells the singles of a leg that have changed: those of its changed records, and those of the others that are in doubt.
func (j *legJoin) changeAlone(l *leg, d doubt) {
	from, to := j.ownTimes(l)
	for run := range j.marked.runs(l.input, from, to) {
		if d.unsure > d.first {
			j.changeSingles(l, rows.Between(run, from, d.first-1))
			j.changePartnered(l, rows.Between(run, d.first, d.unsure-1))
			run = rows.Between(run, d.unsure, to)
		}
		j.changeSingles(l, run)
	}
	own := j.in.Scan(l.input, d.unsure, d.last)
	for run := own.Next(); len(run) > 0; run = own.Next() {
		j.changeSingles(l, j.touchedOf(l, run))
	}
}

// touchedOf returns the unchanged records of a run that a changed partner fits, or did fit.
func (j *legJoin) touchedOf(l *leg, run []rows.Kept) []rows.Kept {
	run = rows.AppendAt(j.touched[:0], run, rows.Always)
	j.touched = run
	if len(run) == 0 {
		return nil
	}
	fits := func(partner *rows.Kept) bool {
		if partner == nil {
			return false
		}
		ok, err := j.fitsPartner(1-l.input, partner)
		return ok || err != nil // the search tells of that
	}
	j.has = append(j.has[:0], make([]bool, len(run))...)
	for partners := range j.marked.runs(1-l.input, run[0].Time+l.low, run[len(run)-1].Time+l.high) {
		for i := range run {
			copy(j.side(l.input), run[i].Values)
			near := rows.Between(partners, run[i].Time+l.low, run[i].Time+l.high)
			for k := 0; k < len(near) && !j.has[i]; k++ {
				j.has[i] = fits(near[k].At(rows.Before)) || fits(near[k].At(rows.After))
			}
		}
	}
	touched := run[:0]
	for i := range run {
		if j.has[i] {
			touched = append(touched, run[i])
		}
	}
	return touched
}

// changeSingles tells the rows that the records of a run give by themselves, where those differ between the moments.
func (j *legJoin) changeSingles(l *leg, run []rows.Kept) {
	j.had = j.singlesAt(rows.Before, l, run, j.had[:0])
	j.has = j.singlesAt(rows.After, l, run, j.has[:0])
	for i := range run {
		j.tellSingle(l.input, &run[i], j.had[i], j.has[i])
	}
}

// changePartnered is changeSingles for changed records that have a partner at both moments.
func (j *legJoin) changePartnered(l *leg, run []rows.Kept) {
	for i := range run {
		for m := rows.Before; m <= rows.After; m++ {
			if k := run[i].At(m); k != nil && l.Single(true) {
				j.tell(m)
				j.alone(l.input, k)
			}
		}
		j.settle()
	}
}

// singlesAt appends for each record of a run whether it is a row by itself at a moment.
func (j *legJoin) singlesAt(m rows.Moment, l *leg, run []rows.Kept, list []bool) []bool {
	j.sample = rows.AppendAt(j.sample[:0], run, m)
	if len(j.sample) > 0 {
		j.tell(m)
		j.in.Moment = m
		j.search(l, j.sample)
		j.in.Moment = rows.Always
	}
	sampled := 0
	for i := range run {
		exists := run[i].At(m) != nil
		list = append(list, exists && j.meeting.Single(sampled))
		if exists {
			sampled++
		}
	}
	return list
}

// fitsPartner puts a record of an input into the pair, and is fits. A withheld one may fit any record.
func (j *legJoin) fitsPartner(input int, partner *rows.Kept) (bool, error) {
	if partner.Withheld {
		return true, nil
	}
	copy(j.side(input), partner.Values)
	return j.fits()
}

// search notes which records of a run have any partner.
func (j *legJoin) search(l *leg, run []rows.Kept) {
	left := len(run)
	tells := j.join.Type.Filters() // other joins tell of an error where its pair belongs
	j.meeting.Begin(l.WithoutPairs(), len(run))
	j.meet(l, run, j.probeAny, func(i int, partners []rows.Kept) bool {
		copy(j.side(l.input), run[i].Values)
		err := j.meeting.Meet(i, len(partners), func(k int) (bool, error) {
			fits, err := j.fitsPartner(1-l.input, &partners[k])
			if err != nil && tells {
				j.out.LeaveOut(fmt.Errorf("join.on: %w", err))
			}
			if !(fits || j.mayMeet(err)) || j.parted(l.input, &run[i], &partners[k]) {
				return false, nil
			}
			left--
			return true, nil
		})
		return err == nil && left > 0
	})
}
