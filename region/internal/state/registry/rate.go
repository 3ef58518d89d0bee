package registry

import "github.com/watershed-db/watershed/crdt"

// Paused reports whether a generation reads nothing.
func (r *Registry) Paused(id crdt.GenerationID) bool { return r.Generation(id).Rate == 0 }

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
