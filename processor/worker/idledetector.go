package worker

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/log"
)

// freshFor is how long a log's answer about its end can prove that a source is idle.
const freshFor = 5 * time.Second

// activity is the state of a source that has no records at the moment.
type activity uint8

const (
	// awake: its log has records that were not taken, or may have some. Time must not continue without it.
	awake activity = iota
	// quiet: all is taken, but not for long enough to call the source idle. An earlier idle flag stays valid.
	quiet
	// idle: nothing came for idle_after, and the log has confirmed after that time that there is nothing.
	idle
)

// idleDetector decides whether a source is idle, from what was taken of its log and what the log says about its end. It has no
// clock: times are arguments.
//
// Silence proves nothing. A quota, a broker that hangs, a suspended process and an open transaction all look like a log
// without records. So the log must confirm it: only an answer to a question asked at least idle_after after the last record
// counts, and only until the next answer is due.
type idleDetector struct {
	after time.Duration // idle_after
	heard time.Time     // when the last record was taken, or reading began
	taken int64         // everything below it was taken: records, aborted ones and markers

	asked time.Time // when the log was asked for its last answer; zero if it did not answer, or is not the log that was read
	end   log.End   // as of the last answer
	was   int64     // end.Written as of the answer before
	least int64     // the least end of a log that is still the same: taken, as of the answer before

	awaits string // the pipe that may have more to write to the log, or the partition that is new, as of the last answer
}

// take notes that everything below next was taken.
func (s *idleDetector) take(next int64) { s.taken = max(s.taken, next) }

// answer handles the log's answer to a question that was asked after the last answer had come. known is false if the log did
// not tell its end.
func (s *idleDetector) answer(asked time.Time, end log.End, known bool) {
	s.asked = time.Time{}
	if known {
		s.was, s.end = s.end.Written, end
	}
	switch {
	case known && end.Written >= s.least:
		s.asked, s.least = asked, s.taken
	case known && end.Written != log.UnknownEnd: // the log was cut, and its reader will find out how. What comes next is new, even if only markers are gone.
		s.taken = min(s.taken, end.Written)
		s.least = s.taken
	}
}

// wasAtEnd reports whether all was taken that the log had at its last answer.
func (s *idleDetector) wasAtEnd() bool { return !s.asked.IsZero() && s.taken >= s.end.Committed }

// activityAt returns the source's state at a moment.
func (s *idleDetector) activityAt(now time.Time) activity {
	switch {
	case s.awaits != "",
		since(s.asked, now) > freshFor,
		s.taken < s.end.Committed,
		s.end.Committed != s.end.Written:
		return awake
	}
	known := s.asked // nothing had come up to this time
	if known.Sub(s.heard) < s.after {
		return quiet
	}
	return idle
}

// waits says why time does not continue without the source, or "" if it does.
func (s *idleDetector) waits(now time.Time) string {
	switch {
	case s.activityAt(now) == idle:
		return ""
	case since(s.asked, now) > freshFor:
		return "its log does not tell where it ends"
	case s.taken < s.end.Committed:
		return fmt.Sprintf("its log has more, up to offset %d", s.end.Committed)
	case s.taken < s.was: // the log tells Committed before Written: records written in between don't mean an open transaction
		return fmt.Sprintf("a transaction is open in its log from offset %d on", s.end.Committed)
	case s.taken < s.end.Written:
		return fmt.Sprintf("its log has more, up to offset %d", s.end.Written)
	case s.awaits != "":
		return s.awaits
	}
	return fmt.Sprintf("it is read to its end, and counts as idle when nothing has come for %v", s.after)
}

// since returns the time between two moments. It uses the wall clock if that has advanced further: the runtime's monotonic
// clock stands still while a machine sleeps.
func since(then, now time.Time) time.Duration {
	return max(now.Sub(then), now.Round(0).Sub(then.Round(0)))
}
