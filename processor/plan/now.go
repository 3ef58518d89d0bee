package plan

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// The current time is an input like any other, so results stay a function of log prefixes. region/jobs/coordinator/DESIGN.md has the reasons.

const (
	// ClockTopic is the topic to which each region writes its time. A record is a tick, and its key is the region's name.
	ClockTopic = "watershed-clock"
)

const (
	// clockGrace is how far all clocks may step back at once, and still find the records that they bring back.
	clockGrace = 60 * second
	// minClockLife bounds how often shards look for the records that the clock has passed.
	minClockLife = 120 * second
)

// Tick returns the value of a record of ClockTopic.
func Tick(time int64) []byte { return []byte(`{"time":` + strconv.FormatInt(time, 10) + "}") }

// ReadsClock reports whether one of the job's Sources is the clock.
func (p *Plan) ReadsClock() bool {
	return slices.ContainsFunc(p.Sources(), func(in Input) bool { return in.Clock })
}

// UserSources returns the Sources without the clock, which has no user's data, and whose history nothing needs.
func (p *Plan) UserSources() []Input {
	return lists.Filter(p.Sources(), func(in Input) bool { return !in.Clock })
}

// Expiry says when a Select may delete a record: once the clock is past the time in one of its columns by more than After.
type Expiry struct {
	Column int  // in Gives
	Micros bool // it counts microseconds since 1970, and not milliseconds
	After  int64
}

// Passed reports whether a record with a value in that column has expired at a horizon. Null meets no bound, so it expires at once.
func (e *Expiry) Passed(v crdt.Value, horizon int64) bool {
	switch {
	case horizon == crdt.MinTime:
		return false
	case v.Kind() != crdt.KindInt:
		return v.IsNull()
	case e.Micros:
		return v.Int()/1000 < horizon-e.After
	}
	return v.Int() < horizon-e.After
}

// Expiry returns that of the stage's Select, or nil.
func (s *Stage) Expiry() *Expiry {
	if body := s.Selection(); body != nil {
		return body.Expiry
	}
	return nil
}

// ExpiresByClock reports whether a stage has an Expiry. The job's horizon is then a time that the clocks of all regions have passed.
func (p *Plan) ExpiresByClock() bool { return p.clockLife > 0 }

// ClockHorizon returns the horizon of such a job when its slowest clock shows a time.
func (p *Plan) ClockHorizon(time int64) int64 {
	if time == crdt.MinTime {
		return time
	}
	return SliceStart(p.clockLife, time-clockGrace)
}

// clockLife returns the Life of a job that ExpiresByClock, and 0 for any other.
func clockLife(stages []*Stage) (life int64) {
	for _, s := range stages {
		if e := s.Expiry(); e != nil {
			life = max(life, e.After, minClockLife)
		}
	}
	return life
}
