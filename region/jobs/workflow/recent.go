package workflow

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/config"
)

// AwaitRecentCatalog returns when this node has the last catalog entry of every region that responds, or when ctx ends. It names the
// regions whose entry is still missing then.
//
// Unlike Sync it needs no owner, and does not trust one: a region that has started from old disks may take itself for the owner.
func (w *Runner) AwaitRecentCatalog(ctx context.Context) (ahead []string) {
	regions := w.Holders()
	answers := Each(regions, All, func(r config.Region) (bool, error) {
		return r.Name != w.Region && w.staysAhead(ctx, r.Name), nil
	})
	for i, r := range regions {
		if answers[i].Value {
			ahead = append(ahead, r.Name)
		}
	}
	return ahead
}

// staysAhead reports whether ctx has ended before this node had the entry that was a region's last when it first responded.
func (w *Runner) staysAhead(ctx context.Context, region string) bool {
	var last crdt.GenerationID
	for heard := time.Now(); time.Since(heard) < silentFor; {
		if answer, err := w.Summary(ctx, region); err == nil {
			heard = time.Now()
			if last == (crdt.GenerationID{}) {
				copy(last[:], answer.GetLastEntry())
			}
			if last == (crdt.GenerationID{}) || w.catalog().PositionOf(last) > 0 {
				return false
			}
		}
		if !clock.Sleep(ctx, askEvery) {
			return last != crdt.GenerationID{}
		}
	}
	return false
}
