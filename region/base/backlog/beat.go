package backlog

import (
	"time"

	"github.com/watershed-db/watershed/internal/timing"
)

const (
	// Period is the time between two beats. Workers flush a backlog as often.
	Period = timing.BacklogFlush
	// manyRecords are worth waiting for: fewer cost less than the commands that pass their rows on.
	manyRecords = 10_000
)

// Position is how far a shard had read a job's sources at some time.
type Position struct {
	At        time.Time
	Watermark int64
	Newest    int64 // the time of the newest event; only a Detector needs it
	Slowest   int64 // the same in the source that is furthest behind, of those that have more to read
	Records   uint64
}

// Outruns reports whether a backlog was read since an earlier position.
func (p Position) Outruns(last Position) bool { return p.lead(last) > 0 }

// lead returns for how much longer that holds if nothing more is read.
func (p Position) lead(last Position) time.Duration {
	if p.Records < last.Records+manyRecords || isCurrent(p.Watermark, p.At) {
		return 0
	}
	return lead(last.Watermark, p.Watermark, p.At.Sub(last.At))
}

// UntilBeat returns how long rows wait for further ones, given the position at which the last ones were passed on. Beats are
// multiples of Period, so all shards go on together.
func (p Position) UntilBeat(last Position) time.Duration {
	beat := last.At.Add(Period - last.At.Sub(last.At.Truncate(Period))) // keeps the monotonic clock
	return max(min(beat.Sub(p.At), p.lead(last)), 0)
}
