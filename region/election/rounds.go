// Package election says for how long a node leaves an election alone before it asks for votes itself: pure. Whoever asks at a
// newer term ends the election before, and where elections take longer than nodes wait, none of them ever ends.
package election

import (
	"time"

	"github.com/watershed-db/watershed/keyspace/mutant"
)

const (
	// First is how long the first election since there was a leader is left alone, at least, where nobody is known to hold it.
	First = 400 * time.Millisecond
	// Most bounds how long a later one is: each gets twice the time of the one before. An election whose candidate is known to wait for
	// votes is left alone for so long at once, and no longer: a voter may be gone, or its disk may hang.
	Most = 8 * First
)

// Rounds is what a node remembers of the elections of one group that came to nothing. The zero Rounds has seen none.
type Rounds struct {
	term  uint64 // the newest one that was seen
	count int    // elections since there was a leader
	began time.Time
	wait  time.Duration // from then on, where nobody is known to hold it
	asked bool          // somebody was known to wait for votes at term
	until time.Time
}

// See takes the newest term that any member is known to be at, whether a leader is known, and whether somebody is known to wait
// for votes at that term who may still get them. jitter is a random number from 0 to 1: with it a node waits up to twice as long, so
// that two seldom ask at the same moment. A newer term without a leader is an election that has begun, whoever began it.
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
	return !now.Before(r.until) || mutant.On("elections-cut-short")
}
