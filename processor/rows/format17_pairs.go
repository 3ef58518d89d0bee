package rows

import (
	"errors"

	"github.com/watershed-db/watershed/processor/plan"
)

// This file serves the joins that are not plan.Join.Unlimited.

// MaxPairs bounds the pairs of one key in one window of such a join, before `on`. A key with more has no rows there.
const MaxPairs = 1_000_000

// root is that of MaxPairs. A key with more records in both inputs is known from its first pages.
const root = 1000

// ErrCrowded is why such a key's rows are left out.
var ErrCrowded = errors.New("the join key has more than a million matches in the window, which is the limit, so that key's rows are left out of the join's result")

// CrowdedAdvice says what would give them.
const CrowdedAdvice = "a replay of the job with format 18 in force, which has no such limit"

// lopsided reports whether the present key is exempt from MaxPairs. It looks first at an input that has to be read anyway.
func (r *JoinReader) lopsided() bool {
	few := func(input int) bool { return r.scan(input, -far, far).count(root) <= root }
	first := 0
	if r.marked[0].some() && !r.marked[1].some() {
		first = 1
	}
	return r.body.Join.Lopsided && (few(first) || few(1-first))
}

// crowded reports whether the present key has more than MaxPairs in the present window. An interval join also counts the pairs that `on`
// rejects while a record looks back over its reach for any partner: no single window bounds those. A semi or anti join counts no others.
func (r *JoinReader) crowded() bool {
	switch {
	case r.null:
		return false
	case r.body.Join.Kind == plan.InWindow && !r.body.Join.Type.Filters():
		firsts, seconds := r.scan(0, -far, far), r.scan(1, -far, far)
		n := firsts.count(root)
		if n == 0 {
			return false
		}
		m := seconds.count(MaxPairs / n)
		if n > root && m > 0 && m <= MaxPairs/n {
			n = firsts.count(MaxPairs / m)
		}
		return m > MaxPairs/n
	}
	pairs := 0
	for i := range r.passes {
		if p := &r.passes[i]; p.Pairs || r.body.Join.On != nil {
			pairs += r.tries(p, MaxPairs-pairs)
		}
	}
	return pairs > MaxPairs
}

// tries returns how many pairs a pass makes or rejects, or some number above limit.
func (r *JoinReader) tries(p *pass, limit int) (n int) {
	own := r.own(p)
	for run := own.next(); len(run) > 0 && n <= limit; run = own.next() {
		if p.Pairs {
			r.meet(p, run, r.scan, func(_ int, partners []kept) bool {
				n += len(partners)
				return n <= limit
			})
		} else {
			n += r.search(p, run, limit-n)
		}
	}
	return n
}

func (r *JoinReader) crowdedAt(m moment) bool {
	r.moment = m
	crowded := !r.lopsided() && r.crowded()
	r.moment = always
	return crowded
}

// joinAt tells all rows that the present key has at a moment, and none of which it has at the other.
func (r *JoinReader) joinAt(m moment) {
	r.tell(m)
	emit := r.emit
	r.emit = func(row *Row) error {
		if err := emit(row); err != nil {
			return err
		}
		return r.to.Settle()
	}
	r.moment = m
	r.join()
	r.moment = always
}
