// Package stall finds work that is due and does not move: rows, steps of folds, sources, and what other regions hold. It judges
// by outcome alone, so it also finds work that hangs without an error. DESIGN.md has the rules.
package stall

import (
	"fmt"
	"math"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// Kind is a kind of work.
type Kind string

// The kinds.
const (
	Rows     Kind = "rows"     // are sent to a sink
	Fold     Kind = "fold"     // steps are made
	Source   Kind = "source"   // records of a log reach the shards
	Peer     Kind = "peer"     // a shard takes what another region holds
	Stage    Kind = "stage"    // a later stage is fed
	Cut      Kind = "cut"      // a consistent job takes its next step
	Hold     Kind = "hold"     // a shard hears the outcome of a switch
	Withheld Kind = "withheld" // a row that exceeds a limit is given to sinks and readers
)

// Endless is the Due of work whose end is not known.
const Endless = math.MaxInt64

// turnShare bounds how long a part may wait for its turn, as a multiple of a Watch's After.
const turnShare = 12

// Work is what one Stall is about.
type Work struct {
	Generation crdt.GenerationID // zero for tables
	Kind       Kind
	Subject    string // the sink, the stage, the fold's function, the topic, the other region, or the generation that a switch is to
}

// Part is a share of some Work that moves by itself.
type Part struct {
	Work
	Source crdt.Source // zero unless the work has a part for each source
	Number uint64      // tells other parts apart
}

// Observation is a part that is due, as one look finds it.
type Observation struct {
	Part
	// Done is how far the part has come, and Due how far it has to come. A rise of Done is progress.
	Done, Due int64
	// Steps counts progress that is too small to show in Done. Only a new record for the same Done is progress, so a try that
	// begins again and fails at the same place is none.
	Steps int64
	// Pace is how long the job's file lets the part rest.
	Pace time.Duration
	// Queue names the parts that take turns with this one; "" if it waits for none.
	Queue string
	// What says what the part has to do. Without it, Done and Due are offsets of Source.
	What string
	// Cause is the last known reason why it does not move, or "".
	Cause string
	// Fails says that Cause is a failure, so the part does not just wait for its turn.
	Fails bool
	// Stuck says that waiting does not help, so the part stalls from the second look on.
	Stuck bool
	// Waiting says that a call to the sink is in progress. FailedAt is when one last failed, if the rows still wait for that reason.
	Waiting  bool
	FailedAt time.Time
}

func (s *Observation) what() string {
	switch {
	case s.What != "":
		return s.What
	case s.Due == Endless:
		return fmt.Sprintf("%s is at offset %d, and its log does not tell where it ends", s.Source, s.Done)
	}
	return fmt.Sprintf("%s is at offset %d of %d", s.Source, s.Done, s.Due)
}

// Stall is work with parts that are due and do not move.
type Stall struct {
	Work
	Sources int           // how many of these parts are sources
	For     time.Duration // since the oldest of them moved, or became due
	What    string        // of that one
	Cause   string
}

// Watch judges one series of looks. It has no clock, and remembers only the parts that were due at the last look.
type Watch struct {
	// After is how long a part may stand still.
	After time.Duration

	due map[Part]memory
}

// memory is what a Watch knows of a part that is due.
type memory struct {
	done, steps int64 // the most so far
	moved       time.Time
	queue       string
	// The part works on what was due at the time owed, until it reaches goal.
	goal int64
	owed time.Time
	// waited is when its queue last moved with work that is as old as its own.
	waited time.Time
}

// turns holds, for each queue that has moved since the last look, since when the oldest work that moved was due.
type turns map[string]time.Time

func (t turns) add(m memory) {
	if oldest, ok := t[m.queue]; m.queue != "" && (!ok || m.owed.Before(oldest)) {
		t[m.queue] = m.owed
	}
}

// Look takes all parts that are due at a time, and returns the work that stalls, in the order of the observations.
func (w *Watch) Look(now time.Time, observations []Observation) (stalls []Stall) {
	moving := w.remember(now, observations)
	index := map[Work]int{}
	for i := range observations {
		s := &observations[i]
		m := w.due[s.Part]
		if oldest, ok := moving[s.Queue]; ok && !oldest.After(m.owed) {
			m.waited = now
			w.due[s.Part] = m
		}
		if !w.stalls(now, s, m) {
			continue
		}
		at, known := index[s.Work]
		if !known {
			at, index[s.Work], stalls = len(stalls), len(stalls), append(stalls, Stall{Work: s.Work})
		}
		stalls[at].add(s, now.Sub(m.moved))
	}
	return stalls
}

// remember replaces the memories of the last look, and returns which queues have moved since.
func (w *Watch) remember(now time.Time, observations []Observation) turns {
	last, moving := w.due, turns{}
	w.due = make(map[Part]memory, len(observations))
	for i := range observations {
		s := &observations[i]
		m, known := last[s.Part]
		delete(last, s.Part)
		switch {
		case !known:
			m = memory{done: s.Done, steps: s.Steps, moved: now, goal: s.Due, owed: now}
		case s.Done > m.done, s.Steps > m.steps:
			moving.add(m)
			m.done, m.steps, m.moved = max(m.done, s.Done), s.Steps, now
			if s.Done >= m.goal || m.goal == Endless {
				m.goal, m.owed = s.Due, now
			}
		}
		m.queue = s.Queue
		w.due[s.Part] = m
	}
	for _, finished := range last {
		moving.add(finished)
	}
	return moving
}

// stalls reports whether a part has stood still for too long. One that is not known to fail may wait for its turn, within a bound.
func (w *Watch) stalls(now time.Time, s *Observation, m memory) bool {
	still := now.Sub(m.moved) - s.Pace
	if s.Stuck {
		return still > 0
	}
	return still >= w.After && (s.Fails || now.Sub(m.waited) >= w.After || still >= turnShare*w.After)
}

// add counts a part that has stood still for some time.
func (x *Stall) add(s *Observation, still time.Duration) {
	if s.Source != (crdt.Source{}) {
		x.Sources++
	}
	if still > x.For {
		x.For, x.What, x.Cause = still, s.what(), s.Cause
	}
}
