package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// Start says from when a job has rows. The zero Start is earliest.
type Start struct {
	Kind StartKind
	Time int64 // of StartAt
}

// StartKind is a way to say a Start.
type StartKind uint8

// The ways to say a Start.
const (
	Earliest StartKind = iota
	Latest             // when the job is applied
	StartAt
)

// Resolve returns the start of a job that is applied now, crdt.MinTime for Earliest.
func (s Start) Resolve(now int64) int64 {
	switch s.Kind {
	case Latest:
		return now
	case StartAt:
		return s.Time
	}
	return crdt.MinTime
}

func (s Start) describe(d *description) {
	switch s.Kind {
	case Latest:
		d.meaning("start", "latest")
	case StartAt:
		d.meaning("start", "%d", s.Time)
	}
}

// FirstWindow returns the least start of a window at or after t. For sessions that is a multiple of the gap, since the horizon hides
// whole cells. Infinite times stay as they are.
func FirstWindow(w keyspace.Window, t int64) int64 {
	switch {
	case t == crdt.MinTime || t == crdt.MaxTime || w.Kind == keyspace.Global:
		return t
	case w.Kind == keyspace.Session:
		return w.NextEnd(t - 1)
	}
	w = w.Original()
	return w.Start(w.NextEnd(w.EndOfLast(t - 1)))
}

// FirstEvent returns the time of the earliest event that the stage takes. Sessions need one gap before their start: only that shows
// which of them began earlier.
func (s *Stage) FirstEvent() int64 {
	if s.Start.Kind != StartAt {
		return crdt.MinTime
	}
	if w := s.Cells().Window; w.Kind == keyspace.Session {
		return s.Start.Time - w.Size
	}
	return s.Start.Time
}

// FirstEventOf is FirstEvent for one input, which may have a later start of its own.
func (s *Stage) FirstEventOf(in *Input) int64 {
	own := in.Start.Resolve(0)
	if s.Selection() == nil {
		own = FirstWindow(s.Window, own)
	}
	return max(s.FirstEvent(), own, in.FirstEvent.Resolve(0))
}

// FirstHorizon returns the horizon that hides the windows which begin before the stage's start, and no others.
func (s *Stage) FirstHorizon() int64 {
	switch w := s.Cells().Window; {
	case s.Start.Kind != StartAt || w.Kind == keyspace.Global:
		return crdt.MinTime
	case w.Kind == keyspace.Session:
		return s.Start.Time
	default:
		return w.Original().EndOfLast(s.Start.Time - 1)
	}
}

// FirstWindow rounds a start up, to the beginning of the job's first window at or after t. Infinite times stay as they are.
func (p *Plan) FirstWindow(t int64) int64 { return FirstWindow(p.Last().Window, t) }

// From returns the plan with rows only in windows that begin at or after start, whatever its file says. Earlier events count as filtered.
// With crdt.MinTime it takes all events. Its meaning stays that of the file.
func (p *Plan) From(start int64) *Plan {
	if start == crdt.MinTime && p.Last().Start.Kind == Earliest {
		return p
	}
	from := p.clone()
	for _, s := range slices.Backward(from.Stages) {
		s.Start = Start{}
		if start != crdt.MinTime {
			s.Start = s.startFor(start)
		}
	}
	if p.previews != nil { // they begin where their stages do
		from.planFlows()
	}
	return from
}

// startFor returns the stage's part in a job's start. The later stages have theirs already.
func (s *Stage) startFor(t int64) Start {
	if s.IsLast() {
		return Start{Kind: StartAt, Time: FirstWindow(s.Window, t)}
	}
	least := Start{Kind: StartAt, Time: crdt.MaxTime}
	for _, e := range s.Plan.Readers(s.Number) {
		start := s.startBefore(s.Plan.Stages[e.To])
		if start.Kind != StartAt {
			return start
		}
		least.Time = min(least.Time, start.Time)
	}
	return least
}

// startBefore returns the start with which the stage fills the first window of one that reads it.
func (s *Stage) startBefore(next *Stage) Start {
	start := next.Start
	switch {
	case start.Kind != StartAt:
	case s.Join().Reach() == 0 && (next.Inherits || next.Window.Kind == keyspace.Global):
		start.Time = FirstWindow(s.Window, start.Time)
	case s.Window.Kind == keyspace.Session: // one that ends after the start may have begun at any time
		return Start{}
	default:
		start.Time = s.Window.Start(s.Window.NextEnd(start.Time))
	}
	return start
}

// FirstHorizon returns the horizon at which the slots of the job's topics begin.
func (p *Plan) FirstHorizon() int64 {
	return slices.Min(lists.Map(p.TopicStages(), (*Stage).FirstHorizon))
}
