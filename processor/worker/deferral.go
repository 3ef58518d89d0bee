package worker

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/timing"
)

const (
	// peerCheckEvery is the pause between two checks of whether a source can be worked.
	peerCheckEvery = 200 * time.Millisecond
	// maxDeferral is how long a source is left to another region while it makes no progress here.
	maxDeferral = timing.Deferral
)

// deferrals are the sources in which another region is ahead of the shards here. What that region has taken arrives from there as
// whole Advances. If this region read the same records, it would cut them into other Advances, and the next ones of either
// region would not fit the other. Holding back only saves work: a source that makes no progress here is worked after all.
type deferrals map[crdt.Source]deferral

// deferral is how far a source had come, as the sum over all shards, and since when.
type deferral struct {
	total int64
	since time.Time
}

// defers reports whether to leave a source to the other region for now.
func (h deferrals) defers(now time.Time, s crdt.Source, byShard []*Progress) bool {
	var total int64
	ahead := false
	for _, progress := range byShard {
		if progress == nil {
			continue
		}
		total += progress.Points[s].Offset
		ahead = ahead || slices.Contains(progress.Ahead, s)
	}
	if !ahead {
		delete(h, s)
		return false
	}
	if x, ok := h[s]; !ok || total > x.total {
		h[s] = deferral{total, now}
	}
	return now.Sub(h[s].since) < maxDeferral
}

// splitDeferred divides sources into those to work and those in which another region is ahead.
func (f *feeder) splitDeferred(now time.Time, list []Source, byShard []*Progress) (work []Source, wait []crdt.Source) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range list {
		if f.mu.deferrals.defers(now, s.ID, byShard) {
			wait = append(wait, s.ID)
		} else {
			work = append(work, s)
		}
	}
	return work, wait
}
