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

// allPurged is what a drop counts as: more than any store holds. A drop of less than minDropped bytes is not worth a flush.
const allPurged, minDropped = 1 << 48, 1 << 20

// Purge is Replace for slots that go for good. The database compacts only as it is written to, and until then a deleted slot takes disk,
// and time in each scan. So the store compacts a copy that has lost much.
func (w *Writes) Purge(c Copy, deltas []crdt.Delta) {
	w.Replace(c, deltas)
	size := 0
	for i := range deltas {
		size += len(deltas[i].Slot.Key)
	}
	w.notePurged(appendCopy(nil, c), uint64(size))
}

// notePurged counts bytes that are deleted under a prefix of the database's keys.
func (w *Writes) notePurged(prefix []byte, size uint64) {
	if w.purged == nil {
		w.purged = map[string]uint64{}
	}
	w.purged[string(prefix)] += size
}

// notePurgedLocked tells the reclaimer of a command. The counts are a hint, which a restart forgets.
func (s *Store) notePurgedLocked(w *Writes) {
	for prefix, size := range w.purged {
		s.mu.purged[prefix] += size
		select {
		case s.purges <- struct{}{}:
		default:
		}
	}
}

// reclaim is the goroutine that compacts after purges and drops.
func (s *Store) reclaim(ctx context.Context) {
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
		for prefix, size := range purged {
			err = errors.Join(err, s.compact(ctx, e, prefix, size))
		}
		if err = errors.Join(err, e.release()); err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("the disk space of deleted state can't be freed yet", "error", err)
		}
	}
}

// compact compacts the keys with a prefix, if that is worth it after so many of their bytes were purged.
func (s *Store) compact(ctx context.Context, e *engine, prefix string, purged uint64) error {
	if purged < minPurged {
		return nil
	}
	from, to := PrefixRange([]byte(prefix))
	used, err := dbOf(e).EstimateDiskUsage(from, to)
	if err != nil || purged < used/purgedShare {
		return err
	}
	s.mu.Lock()
	delete(s.mu.purged, prefix)
	s.mu.Unlock()
	if purged >= allPurged && used < minDropped {
		return nil
	}
	if _, err := s.awaitWritten(); err != nil {
		return err
	}
	return dbOf(e).Compact(ctx, from, to, false)
}

// DiskBytesOf estimates what a generation's slots take in the store's files. The newest are only in memory and in logs.
func (s *Store) DiskBytesOf(g crdt.GenerationID) (used uint64, err error) {
	err = s.withEngine(func(e *engine) (err error) {
		used, err = dbOf(e).EstimateDiskUsage(PrefixRange(appendGeneration(nil, g)))
		return err
	})
	return used, err
}
