package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// FollowsClock reports whether the job's watermark follows the clock while its sources are read to their ends. That is so if its events
// are timed by their arrival, and some rows wait for a time after their last record.
func (p *Plan) FollowsClock() bool {
	return p.needs.Queries && p.byArrival && slices.ContainsFunc(p.Stages, (*Stage).outlastsRecords)
}

// outlastsRecords reports whether the stage has windows, records that wait for a partner, or matches that wait for their end.
func (s *Stage) outlastsRecords() bool {
	join := s.Join()
	return s.WaitsForWindow || s.Over().Wait() > 0 || (join != nil && join.Kind == Interval && join.Type != Inner && join.Over == nil)
}

// ClockMilestone returns the last time up to t at which the clock may make a row of such a job final.
func (p *Plan) ClockMilestone(t int64) int64 {
	last := int64(crdt.MinTime)
	for _, s := range p.Stages {
		if s.Window.Kind == keyspace.Session || s.Join().Reach() > 0 || s.Over().Wait() > 0 {
			return lastTick(t, second)
		}
		if s.WaitsForWindow {
			last = max(last, s.Window.LastEnd(t))
		}
	}
	return last
}

// ClosingTime returns a watermark at which all rows are final that the events up to a time give. The clock takes the watermark no
// further, so a wrong one closes only the windows that have records.
func (p *Plan) ClosingTime(newest int64) int64 {
	if newest == crdt.MinTime {
		return newest
	}
	t := newest
	for _, s := range p.Stages {
		switch w := &s.Window; {
		case s.hasPattern():
			t += s.Over().Pattern.Span()
		case s.Join().Reach() > 0:
			t += s.Join().Reach() + w.Every
		case w.Kind == keyspace.Session:
			t += w.Size
		case s.WaitsForWindow && !s.Inherits:
			t = w.EndOfLast(max(t-1, newest))
		}
	}
	return t
}
