package drill

import (
	"cmp"
	"time"
)

const (
	firstWidth = 100 * time.Millisecond
	maxCounts  = 1200
)

// Series counts events over time in steps of one width, which doubles when there are too many.
type Series struct {
	Width  time.Duration
	Counts []int
}

// Add counts one event.
func (s *Series) Add(at time.Duration) {
	s.Width = cmp.Or(s.Width, firstWidth)
	for at/s.Width >= maxCounts {
		s.double()
	}
	i := int(max(at, 0) / s.Width)
	s.Counts = append(s.Counts, make([]int, max(0, i+1-len(s.Counts)))...)
	s.Counts[i]++
}

func (s *Series) double() {
	half := make([]int, (len(s.Counts)+1)/2)
	for i, n := range s.Counts {
		half[i/2] += n
	}
	s.Width, s.Counts = 2*s.Width, half
}

// Writers is what writers of one kind in one region had acknowledged.
type Writers struct {
	Kind   string
	Region string
	Series
}

// Played is a step that was carried out, or tried.
type Played struct {
	Step
	Began, Ended time.Duration
	Note         string // its result, in a few words
	Err          string // why it failed
	// Waited is the longest that a writer waited for an acknowledgement from this step on.
	Waited time.Duration
	// Idle says that a flip had no shard to move.
	Idle bool

	stalls  map[string]time.Duration // the longest time without a new row of a writer, by its region
	exposed *Exposure                // of a fault that has ended
}

// History is what happened while a drill played. It is used by one goroutine at a time.
type History struct {
	Steps   []Played
	Writers []*Writers
	Canary  *Canary // nil without events
}

// Begin adds a step that begins, and returns its place in Steps.
func (h *History) Begin(s Step, at time.Duration) int {
	h.Repairing(s.Verb)
	h.Steps = append(h.Steps, Played{Step: s, Began: at, stalls: map[string]time.Duration{}})
	return len(h.Steps) - 1
}

// WritersOf returns the writers of a kind in a region, and adds them if they are missing.
func (h *History) WritersOf(kind, region string) *Writers {
	for _, l := range h.Writers {
		if l.Kind == kind && l.Region == region {
			return l
		}
	}
	l := &Writers{Kind: kind, Region: region}
	h.Writers = append(h.Writers, l)
	return l
}

// Wait records that a writer waited for an acknowledgement from one time to another. The wait counts for the step after
// which it began, and for each later step from that step's start.
func (h *History) Wait(from, to time.Duration) {
	for i := len(h.Steps) - 1; i >= 0; i-- {
		s := &h.Steps[i]
		if !s.Verb.disturbs() || s.Began >= to {
			continue
		}
		s.Waited = max(s.Waited, to-max(from, s.Began))
		if s.Began <= from {
			return
		}
	}
}

// longest returns the longest wait of a writer, and the step that it followed, -1 for none.
func (h *History) longest() (wait time.Duration, step int) {
	step = -1
	for i, s := range h.Steps {
		if s.Waited > wait {
			wait, step = s.Waited, i
		}
	}
	return wait, step
}
