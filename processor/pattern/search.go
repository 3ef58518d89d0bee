package pattern

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
)

// The limits of one attempt. They count its own work and rows, so they don't depend on where a search began, or on the machine.
const (
	maxSteps, stepsWithMemory = 1_000_000, 20
	maxWays                   = 256 // with a memory; without, each has a state of its own
	maxBytes, rowBytes        = 32 << 20, 128
	// A large memory makes each move cost more. Its attempt then ends sooner, which bounds what all open attempts hold together.
	smallMemory, bytesPerStep = 1024, 64
)

var (
	// ErrTooComplex says that an attempt has exceeded a limit.
	ErrTooComplex = fmt.Errorf("the attempt to match the pattern from one row takes more than %d steps, %d alternatives at once, or %d MiB of rows: "+
		"shorten its WITHIN, bound its quantifiers, or make the conditions of neighbouring variables exclude each other", maxSteps, maxWays, maxBytes>>20)
	// ErrUnknownStart says that a match depends on rows from before the search began.
	ErrUnknownStart = errors.New("the pattern's matches depend on rows that are deleted")
)

// End is the time at which the rows have ended, for Advance.
const End = math.MaxInt64

// Never is the time of a match that only the end of the rows makes certain.
const Never = End - 1

// Row is a row of a partition.
type Row[T any] struct {
	Micros int64        // its time
	Fields []crdt.Value // see Rules
	Tag    T            // is the caller's
}

// Search finds the matches in the rows of one partition, which it is given in order. It tells of each as soon as no later row can
// change it, and keeps only the rows of the attempts that are open. It is not safe for concurrent use.
type Search[T any] struct {
	progress[T]
	stepper stepper
	steps   int64 // of all attempts so far
	spare   []way
	decided []int64      // if the attempts are Independent: those of the last row that have something to tell
	path    []int        // of the match that is being told; empty until it is needed
	cells   []*crdt.Cell // by Value: an empty one that the next match can use, or nil
}

// progress is the state of a Search. Rows are numbered from 0.
type progress[T any] struct {
	*matcher
	rows  []entry[T]
	first int64 // the number of the first of them
	bytes int64 // of all rows so far
	now   int64 // no later row is before this time

	open []cohort // in order
	ways []way    // of all those

	// The search goes from attempt to attempt, as the Skip says. If it does not know where it stands, it follows all possibilities until
	// they meet.
	head      int64 // the first row whose attempt it has not passed
	furthest  int64 // the last row that it may have gone to
	anyUntil  int64 // it may also go to any row before this time, and to the one after those
	doubtAt   int64 // when it last passed an attempt of which it was not sure
	doubt     error // why it was not
	begunLate bool  // it has not been Certain since BeginAt
}

// entry is a row, and the attempt that begins there.
type entry[T any] struct {
	Row[T]
	tested  tested
	bytes   int64 // of the rows before it
	reached bool  // the search may go on here
	verdict verdict
	end     int64 // of a match: the row after its last
	credit  int64 // while it is open: the steps that its cohort has taken without it
}

type verdict uint8

const (
	open verdict = iota
	failed
	matched
	exceeded
)

// cohort has the open attempts from one row to another. They have the same ways, so they take a row together, and a long run of one
// variable costs no more for each row than a short one. No attempt has taken more steps than the one before it.
type cohort struct {
	first, last int64
	from, to    int   // its ways
	end         int64 // of the best match so far, or 0
	steps       int64
}

// NewSearch returns a search that is in front of a partition's first row.
func NewSearch[T any](r *Rules) *Search[T] {
	s := &Search[T]{progress: progress[T]{matcher: newMatcher(r)}}
	s.stepper = stepper{matcher: s.matcher, fieldsOf: s.fieldsOf, testedOf: func(row int64) tested { return s.at(row).tested }}
	s.cells = make([]*crdt.Cell, len(r.Values))
	s.Reset()
	return s
}

// Reset brings the search in front of another partition's first row.
func (s *Search[T]) Reset() {
	s.progress = progress[T]{matcher: s.matcher, rows: s.rows[:0], open: s.open[:0], ways: s.ways[:0],
		now: math.MinInt64, anyUntil: math.MinInt64, doubtAt: math.MinInt64}
}

// BeginAt says that the search gets only the rows from a time on. A match that has begun earlier may then decide where it starts.
// It must precede Push, and the rules must have a Within.
func (s *Search[T]) BeginAt(micros int64) {
	if !s.Independent() {
		s.anyUntil, s.doubt, s.begunLate = micros+s.Within, ErrUnknownStart, true
	}
}

// Precede takes a row from before that time, of which the Values need as many as Rules.Back. It must precede Push.
func (s *Search[T]) Precede(row Row[T]) {
	s.rows = append(s.rows, entry[T]{Row: row, verdict: failed})
	s.head++
	s.furthest++
}

// Certain reports whether the search knows from which row it goes on, however it began.
func (s *Search[T]) Certain() bool {
	return s.furthest <= s.head && s.Oldest() >= s.anyUntil || s.Independent()
}

// Doubt returns nil if the search goes on as any that began earlier would. Otherwise it returns ErrUnknownStart, or ErrTooComplex if an
// attempt has exceeded a limit meanwhile.
func (s *Search[T]) Doubt() error {
	if s.begunLate && !s.Certain() {
		return s.doubt
	}
	return nil
}

// Steps returns how much work the search has done since it was made.
func (s *Search[T]) Steps() int64 { return s.steps }

// Oldest returns a time before which no match begins that is yet to be told.
func (s *Search[T]) Oldest() int64 {
	if s.head < s.next() {
		return s.at(s.head).Micros
	}
	return s.now
}

// Rows yields the rows that the search still needs. Their Fields and Tags may be replaced by equal ones.
func (s *Search[T]) Rows() iter.Seq[*Row[T]] {
	return func(yield func(*Row[T]) bool) {
		for n := s.needed(); n < s.next() && yield(&s.at(n).Row); n++ {
		}
	}
}

// Meets reports whether two searches will tell the same matches, given that they have got the same rows since a time, and go on so.
func (s *Search[T]) Meets(other *Search[T], since int64) bool {
	unaffected := func(s *Search[T]) bool {
		return s.Certain() && s.head-s.needed() == int64(s.back) && (s.needed() == s.next() || s.at(s.needed()).Micros >= since)
	}
	return unaffected(s) && unaffected(other) && s.next()-s.head == other.next()-other.head
}

// Snapshot is the state of a Search at some row. It never changes.
type Snapshot[T any] struct{ progress[T] }

// Snapshot returns the present state, which shares the Fields and Tags of its rows.
func (s *Search[T]) Snapshot() *Snapshot[T] {
	snapshot := new(Snapshot[T])
	snapshot.set(&s.progress)
	return snapshot
}

// Resume gives the search the state of one with the same rules.
func (s *Search[T]) Resume(from *Snapshot[T]) {
	own := s.matcher
	s.set(&from.progress)
	s.matcher = own
}

func (p *progress[T]) set(from *progress[T]) {
	rows, open, ways := p.rows[:0], p.open[:0], p.ways[:0]
	*p = *from
	p.first = from.needed()
	p.rows, p.open, p.ways = append(rows, from.rows[p.first-from.first:]...), append(open, from.open...), append(ways, from.ways...)
}

// Size returns about how many bytes the snapshot takes.
func (s *Snapshot[T]) Size() int {
	size := int(unsafe.Sizeof(*s)) + len(s.rows)*int(unsafe.Sizeof(entry[T]{})) + len(s.open)*int(unsafe.Sizeof(cohort{}))
	if len(s.rows) > 0 {
		size += int(s.bytes - s.rows[0].bytes)
	}
	for _, w := range s.ways {
		size += int(unsafe.Sizeof(w))
		for i := 0; w.memory != nil && i < len(w.memory.registers); i++ {
			size += w.memory.registers[i].size()
		}
	}
	return size
}

func (p *progress[T]) next() int64 { return p.first + int64(len(p.rows)) }

func (p *progress[T]) needed() int64 { return max(p.head-int64(p.back), p.first) }

func (p *progress[T]) at(row int64) *entry[T] { return &p.rows[row-p.first] }

func (s *Search[T]) fieldsOf(row int64) []crdt.Value {
	if row < s.first {
		return nil
	}
	return s.at(row).Fields
}

// deadline returns the time from which no row can be in the match of an attempt.
func (s *Search[T]) deadline(attempt int64) int64 {
	if s.Within == 0 {
		return End
	}
	return s.at(attempt).Micros + s.Within
}

// Advance says that no later row is before a time, which may be End. It tells the matches that this makes certain.
func (s *Search[T]) Advance(micros int64, tell func(Match[T])) {
	for len(s.open) > 0 && s.deadline(s.open[0].first) <= micros {
		at := s.deadline(s.open[0].first) - 1
		if s.decideFirst(&s.open[0], s.open[0].verdict()) {
			s.open = s.open[1:]
		}
		s.goOn(at, tell)
	}
	s.now = max(s.now, micros)
	s.begunLate = s.Doubt() != nil
}

// Push takes the next row, and tells the matches that are then certain. It returns the first error of a condition that has failed for
// the row, and so counts as false.
func (s *Search[T]) Push(row Row[T], tell func(Match[T])) error {
	s.Advance(row.Micros, tell)
	if s.anyUntil == End { // it will never know where it stands
		return nil
	}
	n := s.next()
	s.rows = append(s.rows, entry[T]{Row: row, bytes: s.bytes, reached: s.furthest == n})
	s.bytes += rowBytes
	for _, v := range row.Fields {
		s.bytes += int64(unsafe.Sizeof(v)) + int64(len(v.Text()))
	}
	s.open = append(s.open, cohort{first: n, last: n, from: len(s.ways), to: len(s.ways) + 1})
	s.ways = append(s.ways, way{})
	s.step(n)
	failure := s.stepper.failure
	s.goOn(row.Micros, tell)
	return failure
}

// step takes all open attempts over a row.
func (s *Search[T]) step(row int64) {
	s.stepper.moveTo(row)
	ways, stay := s.spare[:0], s.open[:0]
	for _, c := range s.open {
		had := len(ways)
		var out outcome
		ways, out = s.stepper.step(ways, s.ways[c.from:c.to])
		c.from, c.to, c.steps = had, len(ways), c.steps+out.steps
		s.steps += out.steps
		if out.matches {
			c.end = row + 1
		}
		if s.decide(&c) || len(stay) > 0 && s.join(&stay[len(stay)-1], &c, ways) {
			ways = ways[:had]
		} else {
			stay = append(stay, c)
		}
	}
	s.open, s.ways, s.spare = stay, ways, s.ways
	s.at(row).tested = s.stepper.tested
}

func (c *cohort) verdict() verdict {
	if c.end > 0 {
		return matched
	}
	return failed
}

func (s *Search[T]) stepsOf(c *cohort, attempt int64) int64 { return c.steps - s.at(attempt).credit }

// decide ends those attempts of a cohort that have no way left, or exceed a limit. It reports whether those are all.
func (s *Search[T]) decide(c *cohort) (all bool) {
	for !all {
		switch {
		case c.from == c.to:
			all = s.decideFirst(c, c.verdict())
		case c.to-c.from > s.mostWays || s.stepsOf(c, c.first) > maxSteps || s.bytes-s.at(c.first).bytes > maxBytes:
			all = s.decideFirst(c, exceeded)
		default:
			return false
		}
	}
	return true
}

// decideFirst ends the first attempt of a cohort, and reports whether it was the last.
func (s *Search[T]) decideFirst(c *cohort, v verdict) bool {
	e := s.at(c.first)
	e.verdict, e.end = v, c.end
	if v != failed && s.Independent() {
		s.decided = append(s.decided, c.first)
	}
	return s.startFrom(c, c.first+1)
}

// startFrom takes the attempts before a row out of a cohort, and reports whether it is then empty.
func (s *Search[T]) startFrom(c *cohort, row int64) bool {
	for c.first = max(c.first, row); c.first <= c.last && s.at(c.first).verdict != open; {
		c.first++
	}
	return c.first > c.last
}

// join adds a cohort to the one before it, and reports true, if they have the same future.
func (s *Search[T]) join(to, c *cohort, ways []way) bool {
	if to.end != c.end || !slices.Equal(ways[to.from:to.to], ways[c.from:c.to]) || s.stepsOf(c, c.first) > s.stepsOf(to, to.last) {
		return false
	}
	for n := c.first; n <= c.last; n++ {
		s.at(n).credit += to.steps - c.steps
	}
	to.last = c.last
	return true
}

// goOn passes the attempts that are decided at a time, tells their matches, and drops what is no longer needed.
func (s *Search[T]) goOn(at int64, tell func(Match[T])) {
	if s.Independent() {
		for _, attempt := range s.decided {
			tell(s.match(attempt, at))
		}
		s.decided, s.head = s.decided[:0], s.next()
		if len(s.open) > 0 {
			s.head = s.open[0].first
		}
	} else {
		for s.head < s.next() && s.pass(at, tell) {
			s.head++
		}
		for len(s.open) > 0 && s.startFrom(&s.open[0], s.head) {
			s.open = s.open[1:]
		}
	}
	if gone := int(s.needed() - s.first); gone > len(s.rows)/2 {
		s.rows = slices.Delete(s.rows, 0, gone)
		s.first += int64(gone)
	}
}

// pass goes beyond the head's attempt, unless the search may get there and that is open.
func (s *Search[T]) pass(at int64, tell func(Match[T])) bool {
	e := s.at(s.head)
	anywhere := e.Micros < s.anyUntil
	switch {
	case s.anyUntil == End, !e.reached && !anywhere:
		return true
	case e.verdict == open:
		return false
	case anywhere || s.furthest > s.head:
		s.doubtAt = at
	}
	if anywhere || e.verdict != matched {
		s.reach(s.head + 1)
	}
	if e.verdict == failed {
		return true
	}
	m := s.match(s.head, at)
	if e.verdict == exceeded {
		s.anyUntil, s.doubtAt, s.doubt = max(s.anyUntil, s.deadline(s.head)), at, ErrTooComplex
	} else {
		s.reach(m.target())
	}
	if s.doubtAt == at { // also if only its time is in doubt, since it has waited for such an attempt
		m.Err = s.doubt
	}
	tell(m)
	return true
}

func (s *Search[T]) reach(row int64) {
	s.furthest = max(s.furthest, row)
	if row < s.next() {
		s.at(row).reached = true
	}
}

func (s *Search[T]) match(attempt, at int64) Match[T] {
	s.path = s.path[:0]
	m := Match[T]{At: at, search: s, first: attempt, end: s.at(attempt).end}
	if s.at(attempt).verdict == exceeded {
		m.Err = ErrTooComplex
	}
	return m
}
