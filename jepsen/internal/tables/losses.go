package tables

import (
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

// Losses are the faults of a schedule, asked for what they may cost.
type Losses []journal.Fault

// Amnesias returns what regions have forgotten.
func (l Losses) Amnesias() (all []journal.Amnesia) {
	for _, f := range l {
		if f.Forgot != nil {
			all = append(all, *f.Forgot)
		}
	}
	return all
}

// Forgotten reports whether a region has forgotten a part of a time.
func (l Losses) Forgotten(from, to time.Duration) bool {
	return slices.ContainsFunc(l.Amnesias(), func(a journal.Amnesia) bool { return from < a.To && a.From < to })
}

// Forgot reports whether the region that acknowledged a write has forgotten it. If no other region had the write, it is gone
// (docs/operations/restore.md). That never holds for an answer to a try that began after the region went down.
func (l Losses) Forgot(w Write) bool {
	return slices.ContainsFunc(l.Amnesias(), func(a journal.Amnesia) bool {
		return a.Region == w.Region && w.LastTry < a.To && a.From < w.End
	})
}

// Forced reports whether a takeover was forced before a time. In a restore, the force comes after the region is lost.
func (l Losses) Forced(before time.Duration) bool {
	return slices.ContainsFunc(l, func(f journal.Fault) bool {
		return f.Forced && f.Begin < before && (f.Forgot == nil || f.Forgot.To < before)
	})
}

// Split reports whether, by a time, a shard may have had two histories that each confirm writes. One of them ends in the ledger.
// A force may cause that if it says that confirmed writes may be lacking (docs/operations/ownership.md). So may old disks of a region
// that a force had left alone (docs/operations/restore.md). Clients can't see when the losing side has learnt of it.
func (l Losses) Split(by time.Duration) bool {
	return slices.ContainsFunc(l, func(f journal.Fault) bool {
		a := f.Forgot
		return f.Lacking && f.Begin < by || a != nil && !a.Restored && a.To < by && l.Forced(a.To)
	})
}

// Forever is later than all faults.
const Forever = time.Duration(math.MaxInt64)
