package workflow

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/config"
)

// comparison is the outcome of a wait for another region's catalog.
type comparison uint8

const (
	caughtUp comparison = iota
	stillAhead
	wentSilent
)

// AwaitRecentCatalog returns when this node has the last catalog entry of every region that responds, or when ctx ends. It names the
// regions whose entry is still missing then, and those that do not respond.
//
// Unlike Sync it needs no owner, and does not trust one: a region that has started from old disks may take itself for the owner.
func (w *Runner) AwaitRecentCatalog(ctx context.Context) (ahead, silent []string) {
	regions := w.Holders()
	answers := Each(regions, All, func(r config.Region) (comparison, error) {
		if r.Name == w.Region {
			return caughtUp, nil
		}
		return w.awaitLastEntry(ctx, r.Name), nil
	})
	for i, r := range regions {
		switch answers[i].Value {
		case stillAhead:
			ahead = append(ahead, r.Name)
		case wentSilent:
			silent = append(silent, r.Name)
		}
	}
	return ahead, silent
}

// awaitLastEntry waits until this node has the entry that was a region's last when it first responded.
func (w *Runner) awaitLastEntry(ctx context.Context, region string) comparison {
	var last crdt.GenerationID
	for heard := time.Now(); time.Since(heard) < silentFor; {
		if answer, err := w.Summary(ctx, region); err == nil {
			heard = time.Now()
			if last == (crdt.GenerationID{}) {
				copy(last[:], answer.GetLastEntry())
			}
			if last == (crdt.GenerationID{}) || w.catalog().PositionOf(last) > 0 {
				return caughtUp
			}
		}
		if !clock.Sleep(ctx, askEvery) {
			if last != (crdt.GenerationID{}) {
				return stillAhead
			}
			break
		}
	}
	return wentSilent
}
