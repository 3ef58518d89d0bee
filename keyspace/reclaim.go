package keyspace

import (
	"context"
	"errors"
	"maps"

	"github.com/watershed-db/watershed/crdt"
)

// A copy is compacted once the keys that were purged from it take minPurged bytes, and a purgedShare-th of its files. So reclaiming
// rewrites a bounded multiple of what has gone.
const (
	minPurged   = 16 << 10
	purgedShare = 4
)

// Purge is Replace for slots that go for good. The database compacts only as it is written to, and until then a deleted slot takes disk,
// and time in each scan. So the store compacts a copy that has lost much.
func (w *Writes) Purge(c Copy, deltas []crdt.Delta) {
	w.Replace(c, deltas)
	if w.purged == nil {
		w.purged = map[Copy]uint64{}
	}
	for i := range deltas {
		w.purged[c] += uint64(len(deltas[i].Slot.Key))
	}
}

// notePurgedLocked tells the reclaimer of a command. The counts are a hint, which a restart forgets.
func (s *Store) notePurgedLocked(w *Writes) {
	for c, size := range w.purged {
		s.mu.purged[c] += size
		select {
		case s.purges <- struct{}{}:
		default:
		}
	}
}

// reclaim is the goroutine that compacts after purges.
func (s *Store) reclaim() {
	ctx, cancel := context.WithCancel(context.Background())
	s.tasks.Go(func() {
		<-s.quit
		cancel()
	})
	for {
		select {
		case <-s.quit:
			return
		case <-s.purges:
		}
		s.mu.Lock()
		purged, e := maps.Clone(s.mu.purged), s.mu.engine.acquire()
		s.mu.Unlock()
		var err error
		for c, size := range purged {
			err = errors.Join(err, s.compact(ctx, e, c, size))
		}
		if err = errors.Join(err, e.release()); err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("the disk space of expired state can't be freed yet", "error", err)
		}
	}
}

// compact compacts a copy, if that is worth it after so many bytes of keys were purged.
func (s *Store) compact(ctx context.Context, e *engine, c Copy, purged uint64) error {
	if purged < minPurged {
		return nil
	}
	from, to := PrefixRange(appendCopy(nil, c))
	if used, err := dbOf(e).EstimateDiskUsage(from, to); err != nil || purged*purgedShare < used {
		return err
	}
	s.mu.Lock()
	delete(s.mu.purged, c)
	s.mu.Unlock()
	if _, err := s.awaitWritten(); err != nil {
		return err
	}
	return dbOf(e).Compact(ctx, from, to, false)
}

// DiskBytesOf estimates what a generation's slots take in the store's files. The newest are only in memory and in logs.
func (s *Store) DiskBytesOf(g crdt.GenerationID) (uint64, error) {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return 0, err
	}
	e := s.mu.engine.acquire()
	s.mu.Unlock()
	used, err := dbOf(e).EstimateDiskUsage(PrefixRange(appendGeneration(nil, g)))
	return used, errors.Join(err, e.release())
}
