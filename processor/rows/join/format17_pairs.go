package join

import (
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// This file serves the equi-joins and interval joins that are not plan.Join.Unlimited. Only jobs that were pinned before format 18 have
// such joins; see Job.limitedPairs in processor/job.

// MaxPairs bounds the pairs of one key in one window of such a join, before `on`. A key with more has no rows there.
const MaxPairs = 1_000_000

// root is the square root of MaxPairs. A key with more records than this in both inputs is known from its first pages.
const root = 1000

// ErrCrowded is why such a key's rows are withheld.
var ErrCrowded error = &rows.LimitError{Limit: rows.PairsCut, Reason: rows.PairsCut.String()}

// cutsKey reports whether the present key has no rows in the present window because of MaxPairs, and tells of that.
func (j *legJoin) cutsKey() bool {
	if !j.bounded || j.lopsided() || !j.crowded() {
		return false
	}
	j.out.LeaveOut(ErrCrowded)
	j.in.Span.Note(rows.PairsCut, j.in.End)
	return true
}

// changeCrowded reports whether the present key is cut at either moment. No row is then at both, and it has told all rows of each.
func (j *legJoin) changeCrowded(k kind) bool {
	if !j.bounded || j.lopsided() || (!j.crowdedAt(rows.Before) && !j.crowdedAt(rows.After)) {
		return false
	}
	j.joinAt(rows.Before, k)
	j.joinAt(rows.After, k)
	return true
}

// lopsided reports whether the present key is exempt from MaxPairs. It looks first at an input that has to be read anyway.
func (j *legJoin) lopsided() bool {
	few := func(input int) bool { return j.in.Scan(input, -rows.Far, rows.Far).Count(root) <= root }
	first := 0
	if j.in.Marked[0] && !j.in.Marked[1] {
		first = 1
	}
	return j.join.Lopsided && (few(first) || few(1-first))
}

// crowded reports whether the present key has more than MaxPairs in the present window. An interval join also counts the pairs that `on`
// rejects while a record looks back over its reach for any partner: no single window bounds those. A semi or anti join counts no others.
func (j *legJoin) crowded() bool {
	switch {
	case j.null:
		return false
	case j.join.Kind == plan.InWindow && !j.join.Type.Filters():
		firsts, seconds := j.in.Scan(0, -rows.Far, rows.Far), j.in.Scan(1, -rows.Far, rows.Far)
		n := firsts.Count(root)
		if n == 0 {
			return false
		}
		m := seconds.Count(MaxPairs / n)
		if n > root && m > 0 && m <= MaxPairs/n {
			n = firsts.Count(MaxPairs / m)
		}
		return m > MaxPairs/n
	}
	pairs := 0
	for i := range j.legs {
		if l := &j.legs[i]; l.Pairs || j.join.On != nil {
			pairs += j.tries(l, MaxPairs-pairs)
		}
	}
	return pairs > MaxPairs
}

// tries returns how many pairs a leg makes or rejects, or some number above limit.
func (j *legJoin) tries(l *leg, limit int) (n int) {
	own := j.own(l)
	for run := own.Next(); len(run) > 0 && n <= limit; run = own.Next() {
		if l.Pairs {
			j.meet(l, run, j.in.Scan, func(_ int, partners []rows.Kept) bool {
				n += len(partners)
				return n <= limit
			})
		} else {
			n += j.search(l, run, limit-n)
		}
	}
	return n
}

func (j *legJoin) crowdedAt(m rows.Moment) bool {
	j.in.Moment = m
	crowded := !j.lopsided() && j.crowded()
	j.in.Moment = rows.Always
	return crowded
}

// joinAt tells all rows that the present key has at a moment, and none of which it has at the other.
func (j *legJoin) joinAt(m rows.Moment, k kind) {
	j.tell(m)
	emit := j.out.Emit
	j.out.Emit = func(row *rows.Row) error {
		if err := emit(row); err != nil {
			return err
		}
		return j.to.Settle()
	}
	j.in.Moment = m
	j.beginKey()
	k.all()
	j.in.Moment = rows.Always
}
