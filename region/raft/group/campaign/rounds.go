// Package campaign decides how long a node lets an election run before it asks for votes itself. It is pure. A request at a
// newer term ends the previous election, so if elections take longer than nodes wait, none ever completes.
package campaign

import "time"

const (
	// First is the minimum time given to the first election after a leader is lost, if no candidate is known.
	First = 400 * time.Millisecond
	// Most bounds the time given to later elections: each gets twice that of the one before. An election whose candidate is
	// known to be waiting for votes gets Most at once, and no more: a voter may be gone, or its disk may hang.
	Most = 8 * First
)

// Rounds is what a node remembers of the failed elections of one group. The zero Rounds has seen none.
type Rounds struct {
	term  uint64 // the newest one that was seen
	count int    // elections since there was a leader
	began time.Time
	wait  time.Duration // counted from then, if no candidate is known
	asked bool          // somebody was known to wait for votes at term
	until time.Time
}

// See records the newest term that any member is known to be at, whether a leader is known, and whether a candidate at that
// term is known to be waiting for votes that it may still get. jitter is a random number from 0 to 1 that extends the wait
// up to twice its length, so that two nodes seldom ask at the same moment. A newer term without a leader counts as a new
// election, whoever began it.
func (r *Rounds) See(now time.Time, term uint64, led, asks bool, jitter float64) {
	newer := r.term != 0 && term > r.term
	r.term = max(r.term, term)
	switch {
	case led:
		*r = Rounds{term: r.term}
		return
	case newer:
		r.Begin(now, term, jitter)
	}
	switch {
	case asks && !r.asked:
		if r.began.IsZero() { // while there was a leader, or before this node looked
			r.began = now
		}
		r.asked, r.until = true, r.began.Add(Most)
	case !asks && r.asked && term == r.term: // lost
		r.asked, r.until = false, now
	case !asks && r.asked: // announced, and not yet held
		r.asked, r.until = false, r.began.Add(r.wait)
	}
}

// Begin notes that an election begins at a term, or that this node is about to hold it.
func (r *Rounds) Begin(now time.Time, term uint64, jitter float64) {
	wait := min(First<<min(r.count, 16), Most)
	wait += time.Duration(jitter * float64(wait))
	*r = Rounds{term: max(r.term, term), count: r.count + 1, began: now, wait: wait, until: now.Add(wait)}
}

// Over reports whether all elections that were seen have had their time.
func (r *Rounds) Over(now time.Time) bool {
	return !now.Before(r.until)
}
