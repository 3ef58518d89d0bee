package keyspace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// lossesWithin is how long deletions gather before the merger looks at their copies.
const lossesWithin = 20 * time.Second

// loss is what was deleted from a copy since it was last compacted for that. It is a hint, which a restart forgets.
type loss struct {
	slots uint64
	isCut bool
	cut   int64
	news  bool // the merger has not seen all of it
}

// NoteDeletes says that so many of the cells which are added to a copy delete what their slots have held. The store can't tell that.
func (w *Writes) NoteDeletes(c Copy, slots int) {
	w.ops = append(w.ops, write{kind: writeNote, onCopy: &onCopy{copy: c, deletes: slots}})
}

// noteLossesLocked tells the merger what a command has deleted.
func (s *Store) noteLossesLocked(w *Writes) {
	for i := range w.ops {
		op, slots := &w.ops[i], 0
		switch op.kind {
		case writeReplace:
			slots = lists.Count(op.deltas, func(d crdt.Delta) bool { return len(d.Cell) == 0 })
		case writeNote:
			slots = op.deletes
		case writeDropGeneration:
			maps.DeleteFunc(s.mu.losses, func(c Copy, _ loss) bool { return c.Generation == op.copy.Generation })
		}
		if slots == 0 && op.kind != writeCut {
			continue
		}
		l := s.mu.losses[op.copy]
		l.slots, l.news = l.slots+uint64(slots), true
		if op.kind == writeCut {
			l.isCut, l.cut = true, op.cut
		}
		s.mu.losses[op.copy] = l
		if !s.mu.losing {
			s.mu.losing = true
			s.lost.Reset(lossesWithin)
		}
	}
}

// takeLosses returns those with news. The slots stay counted until forgetLoss.
func (s *Store) takeLosses() map[Copy]loss {
	s.mu.Lock()
	defer s.mu.Unlock()
	news := map[Copy]loss{}
	for c, l := range s.mu.losses {
		if l.news {
			news[c], s.mu.losses[c] = l, loss{slots: l.slots}
		}
	}
	s.mu.losing = false
	return news
}

// forgetLoss takes slots off a copy's count.
func (s *Store) forgetLoss(c Copy, slots uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.mu.losses[c]
	l.slots -= min(slots, l.slots)
	s.mu.losses[c] = l
	if l == (loss{}) {
		delete(s.mu.losses, c)
	}
}

// compactLosses compacts the copies that have lost a purgedShare-th of their files. In a backlog the database compacts by itself.
func (s *Store) compactLosses(ctx context.Context) (err error) {
	if s.opts.Merges.inBacklog(time.Now()) {
		s.lost.Reset(lossesWithin)
		return nil
	}
	for c, l := range s.takeLosses() {
		err = errors.Join(err, s.withEngine(func(e *engine) error { return s.compactLoss(ctx, e, c, l) }))
	}
	return err
}

func (s *Store) compactLoss(ctx context.Context, e *engine, c Copy, l loss) error {
	from, to := PrefixRange(appendCopy(nil, c))
	used, entries, err := usageOf(e, from, to)
	if err != nil {
		return err
	}
	if used < minDropped {
		s.forgetLoss(c, l.slots)
		return nil
	}
	if l.slots > 0 && l.slots >= entries/purgedShare {
		s.forgetLoss(c, l.slots)
		left := float64(used) * (1 - min(float64(l.slots)/float64(entries), 1))
		return s.compactAway(ctx, e, from, to, int64(left))
	}
	if !l.isCut {
		return nil
	}
	to = copyEnd(c, l.cut)
	gone, _, err := usageOf(e, from, to)
	if err != nil || gone < max(used/purgedShare, minDropped) {
		return err
	}
	return s.compactAway(ctx, e, from, to, 0)
}

// compactAway compacts some keys in the store's turn, with all deletions so far. About so many of their bytes will be left.
func (s *Store) compactAway(ctx context.Context, e *engine, from, to []byte, left int64) error {
	_, err := s.awaitWritten()
	if err != nil {
		return err
	}
	waited := s.opts.Merges.spend(ctx, func() int64 {
		compact := func() error { return dbOf(e).Compact(ctx, from, to, false) }
		if left == 0 { // that needs no room, and makes some
			err = compact()
		} else if err = s.opts.Merges.rewrite(left, compact); err != nil {
			return 0
		}
		return left
	})
	return errors.Join(err, waited)
}

// usageOf estimates the bytes and the entries that the database's files have for some keys.
func usageOf(e *engine, from, to []byte) (bytes, entries uint64, err error) {
	levels, err := dbOf(e).SSTables(pebble.WithKeyRangeFilter(from, to), pebble.WithApproximateSpanBytes())
	if err != nil {
		return 0, 0, fmt.Errorf("list tables: %w", err)
	}
	for _, level := range levels {
		for _, t := range level {
			bytes += t.ApproximateSpanBytes
			entries += uint64(float64(t.TableStats.NumEntries) * float64(t.ApproximateSpanBytes) / float64(max(t.Size, 1)))
		}
	}
	return bytes, entries, nil
}
