package catalog

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
)

// Paused reports whether a generation reads nothing.
func (r *Catalog) Paused(id crdt.GenerationID) bool { return r.Generation(id).Rate == 0 }

// NoteLimit adds a generation's rate limit, if it has one, to a reason why it is behind. The reason may be empty.
func (g Generation) NoteLimit(reason string) string {
	if g.Rate <= 0 {
		return reason
	}
	if reason != "" {
		reason += ", and "
	}
	return fmt.Sprintf("%sits rate is limited to %d a second", reason, g.Rate)
}

// Prepared reports whether a job began paused, and nobody has edited its Lineage since. It has read nothing, and waits for the jobs
// that are applied together with it.
func (l Lineage) Prepared() bool {
	return len(l.Generations) == 1 && l.Generations[0].ID == l.At && l.Generations[0].Rate == 0
}

// StoppedForGood reports whether a replaced generation has done its work, and has not been resumed since.
func (g Generation) StoppedForGood() bool { return g.Retired && g.Rate == 0 }

// SetRate sets the rate of one generation, or with nil of all that are not stopped for good. It reports whether that changes any.
func (l *Lineage) SetRate(only *Generation, rate int64) (changed bool) {
	for i := range l.Generations {
		g := &l.Generations[i]
		meant := only == nil && !g.StoppedForGood() || only != nil && only.ID == g.ID
		if meant && g.Rate != rate {
			g.Rate, g.Retired, changed = rate, false, true
		}
	}
	return changed
}
