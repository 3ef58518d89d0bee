package fold

import (
	"bytes"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Progress identifies the events that have been folded: those before their source's offset whose place is before End.
// Offsets and End only rise.
type Progress struct {
	End     int64
	Sources map[crdt.Source]Reached
}

// Reached is the part of a source's point that a Progress needs.
type Reached struct{ Offset, Watermark int64 }

// Start returns the progress before the first step.
func Start() Progress { return Progress{End: crdt.MinTime} }

// Has reports whether an event is folded.
func (p Progress) Has(e *crdt.Event) bool {
	return e.Place < p.End && e.Offset < p.Sources[*e.Source].Offset
}

// To returns the progress after a step to the given points and end. Where p is already beyond the points, it stays
// unchanged.
func (p Progress) To(points crdt.Frontier, end int64) Progress {
	next := Progress{End: max(p.End, end), Sources: make(map[crdt.Source]Reached, len(points))}
	maps.Copy(next.Sources, p.Sources)
	for s, at := range points {
		if before, known := p.Sources[s]; !known || at.Offset > before.Offset {
			next.Sources[s] = Reached{at.Offset, at.Watermark}
		}
	}
	return next
}

// Needs returns the earliest place of an event that next includes and p does not. That is p's end, unless a source that
// time did not wait for has delivered events: no event's place is before the watermark that its source had.
func (p Progress) Needs(next Progress) int64 {
	least := p.End
	for s, at := range next.Sources {
		switch before, known := p.Sources[s]; {
		case !known:
			return crdt.MinTime
		case at.Offset > before.Offset:
			least = min(least, before.Watermark)
		}
	}
	return least
}

// Lags reports whether points may have events that belong before p's end: time has not waited for their source.
func (p Progress) Lags(points crdt.Frontier) bool { return p.Needs(p.To(points, p.End)) < p.End }

// Step gathers the events that lie between two progresses, by key.
type Step struct {
	From, To Progress
	// The step covers the keys from First up to, but excluding, Limit; nil is no bound. Add lowers Limit if the keys would
	// exceed MaxBytes, unless that is 0.
	First, Limit []byte
	MaxBytes     int
	Events       int // gathered
	Bytes        int // about what they take

	keys map[string]*Work
}

// Add takes the step's events out of a slot's cell. An event whose place has passed is put at the step's beginning and
// marked late. It fails with crdt.ErrEncoding.
func (s *Step) Add(key, cell []byte) error {
	if !s.within(key) {
		return nil
	}
	defer s.shed()
	var w *Work
	return crdt.EachEvent(cell, func(e crdt.Event) {
		if !s.To.Has(&e) || s.From.Has(&e) {
			return
		}
		if w == nil {
			w = s.work(key)
		}
		e.Place = max(e.Place, s.From.End)
		w.Events = append(w.Events, e)
		s.Events, s.Bytes = s.Events+1, s.Bytes+len(e.Values)+eventSize
	})
}

// Due adds a key to the step even if it has no events.
func (s *Step) Due(key []byte) {
	if s.within(key) {
		s.work(key)
		s.shed()
	}
}

func (s *Step) within(key []byte) bool {
	return bytes.Compare(key, s.First) >= 0 && (s.Limit == nil || bytes.Compare(key, s.Limit) < 0)
}

// The approximate memory overhead of an event and of a key.
const (
	eventSize = 64
	keySize   = 192
)

// shed leaves the upper half of the keys for later, if the step is too large.
func (s *Step) shed() {
	for s.MaxBytes > 0 && s.Bytes > s.MaxBytes && len(s.keys) > 1 {
		keys := lists.SortedKeys(s.keys)
		s.Limit = []byte(keys[len(keys)/2])
		for _, key := range keys[len(keys)/2:] {
			for _, e := range s.keys[key].Events {
				s.Events, s.Bytes = s.Events-1, s.Bytes-len(e.Values)-eventSize
			}
			s.Bytes -= 2*len(key) + keySize
			delete(s.keys, key)
		}
	}
}

func (s *Step) work(key []byte) *Work {
	w := s.keys[string(key)]
	if w == nil {
		if s.keys == nil {
			s.keys = make(map[string]*Work)
		}
		w = &Work{Key: bytes.Clone(key)}
		s.keys[string(key)], s.Bytes = w, s.Bytes+2*len(key)+keySize
	}
	return w
}

// Work returns the step's keys in order, each with its events in order. The caller fills in their stored state.
func (s *Step) Work() []*Work {
	all := slices.SortedFunc(maps.Values(s.keys), func(a, b *Work) int { return bytes.Compare(a.Key, b.Key) })
	for _, w := range all {
		slices.SortFunc(w.Events, crdt.CompareEvents)
	}
	return all
}
