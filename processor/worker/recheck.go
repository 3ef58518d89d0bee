package worker

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// recheckStopped resumes stopped sources whose logs fit again: a topic or a cluster may have been restored, or the proof against
// the log was wrong.
func (f *feeder) recheckStopped(ctx context.Context, c log.Cluster) {
	for clock.Sleep(ctx, f.w.config.RecheckEvery) {
		for _, s := range f.unfit() {
			trying, cancel := context.WithTimeout(ctx, openWithin)
			err := f.fits(trying, c, s)
			cancel()
			if err != nil {
				f.logger.Debug("a stopped source's log does not fit yet", "source", s.ID, "error", err)
				continue
			}
			f.mu.Lock()
			f.resumeLocked(s.ID)
			f.restartLocked()
			f.mu.Unlock()
		}
	}
}

// unfit returns the sources that are stopped because their log did not fit.
func (f *feeder) unfit() (out []Source) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, why := range f.mu.stopped {
		if s, ok := f.mu.sources[id]; ok && log.CauseOf(why).Mends() {
			out = append(out, s)
		}
	}
	return out
}

// fits checks a source's log at the furthest and at the least advanced point of any shard: a source that fits only one of them
// would be stopped again at once. All shards must answer.
func (f *feeder) fits(ctx context.Context, c log.Cluster, s Source) error {
	var furthest, least crdt.Point
	for _, shard := range f.shards.Trackers() {
		progress, err := f.w.region.Points(ctx, int(shard), f.id)
		if err != nil {
			return err
		}
		p, ok := progress.Points[s.ID]
		if !ok {
			return errors.New("the partition stays stopped for now: some shards have yet to register it, so its records can't be compared with those that the job read; this is retried")
		}
		if shard == 0 || p.Offset > furthest.Offset {
			furthest = p
		}
		if shard == 0 || p.Offset < least.Offset {
			least = p
		}
	}
	_, err := c.Check(ctx, f.position(&s, furthest))
	if err == nil && least.Offset < furthest.Offset {
		_, err = c.Check(ctx, f.position(&s, least))
	}
	return err
}

// resumeLocked clears the note that a source is stopped.
func (f *feeder) resumeLocked(s crdt.Source) {
	if _, ok := f.mu.stopped[s]; ok {
		delete(f.mu.stopped, s)
		f.w.metrics.stopped.Dec()
	}
}
