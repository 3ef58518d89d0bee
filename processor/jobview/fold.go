package jobview

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Fold is the progress of a job's fold, over all shards.
type Fold struct {
	FoldedTo    *string  `json:"folded_to"` // the events before it are folded; null before the first step
	Keys        uint64   `json:"keys"`
	Events      uint64   `json:"events"`
	Rows        uint64   `json:"rows"`
	Unsent      uint64   `json:"unsent"`
	Refused     uint64   `json:"refused"`
	LastRefusal string   `json:"last_refusal"`
	Warnings    []string `json:"warnings,omitempty"`
}

// newFold returns nil for a job without a fold.
func newFold(states []*watershedv1.ShardState) *Fold {
	if !slices.ContainsFunc(states, func(s *watershedv1.ShardState) bool { return s.GetFold() != nil }) {
		return nil
	}
	out, end := new(Fold), int64(crdt.MaxTime)
	for _, s := range states {
		f := s.GetFold()
		if f == nil {
			end = crdt.MinTime
			continue
		}
		end = min(end, f.GetEndMs())
		out.Keys, out.Events, out.Refused = out.Keys+f.GetKeys(), out.Events+f.GetEvents(), out.Refused+f.GetRefused()
		out.Rows, out.Unsent = out.Rows+f.GetRows(), out.Unsent+f.GetUnsent()
		if w := f.GetWarning(); w != "" && !slices.Contains(out.Warnings, w) {
			out.Warnings = append(out.Warnings, w)
		}
		if f.GetLastRefusal() != "" {
			out.LastRefusal = f.GetLastRefusal()
		}
	}
	out.FoldedTo = output.TimeOrNull(end)
	return out
}

// warnings reports what the fold does that may lose data, and events that are counted in points and that it left out.
func (f *Fold) warnings() []string {
	switch {
	case f == nil:
		return nil
	case f.Refused == 0:
		return f.Warnings
	}
	return append(slices.Clip(f.Warnings), fmt.Sprintf("events and timers for which the fold raised an error: %d, such as %s", f.Refused, f.LastRefusal))
}
