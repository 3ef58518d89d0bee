package bounded

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/bounded/internal/spill"
	"github.com/watershed-db/watershed/processor/rows"
)

// Shard takes a run's Advances and returns its rows' slots.
type Shard interface {
	// Apply takes a whole Advance or fails. Several goroutines may call it at once, for different sources. It may keep the
	// Advance's deltas, which nobody changes.
	Apply(*crdt.Advance) error
	// Slots returns everything that was applied. Nothing is applied after that.
	Slots() rows.Stream
}

// Memory is a Shard that keeps a run's state in memory only.
type Memory struct {
	limits spill.Limits // only a run's own shard has any
	mu     struct {
		sync.Mutex
		points crdt.Frontier
		store  *spill.Store
	}
}

// NewMemory returns an empty shard, where every source starts at its first point.
func NewMemory() *Memory { return newMemory(spill.Limits{}) }

func newMemory(limits spill.Limits) *Memory {
	m := &Memory{limits: limits}
	m.mu.points, m.mu.store = make(crdt.Frontier), spill.New(limits)
	return m
}

// Apply implements Shard. It refuses an Advance that does not begin at the shard's points.
func (m *Memory) Apply(a *crdt.Advance) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range a.Ranges {
		own, ok := m.mu.points[r.Source]
		if !ok {
			own = crdt.FirstPoint(r.Source, 0)
		}
		if own.Mark() != r.From {
			return fmt.Errorf("internal error: a batch of partition %s starts at offset %d, which does not match the shard's position at offset %d", r.Source, r.From.Offset, own.Offset)
		}
	}
	for _, r := range a.Ranges {
		m.mu.points[r.Source] = r.To
	}
	if err := m.mu.store.Add(context.Background(), a.Deltas); err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	return nil
}

// Slots implements Shard. It empties the shard.
func (m *Memory) Slots() rows.Stream {
	m.mu.Lock()
	defer m.mu.Unlock()
	store := m.mu.store
	m.mu.store = spill.New(m.limits)
	return slotsOf(context.Background(), store)
}

// slots is a walk over a store, which can be walked again.
type slots struct {
	rows.Stream
	store *spill.Store
}

func slotsOf(ctx context.Context, store *spill.Store) *slots { return &slots{store.Walk(ctx), store} }

// storeOf returns a store with all that a Shard's Slots has.
func (r *Run) storeOf(ctx context.Context, s rows.Stream) (*spill.Store, error) {
	if own, ok := s.(*slots); ok {
		return own.store, nil
	}
	store := spill.New(r.budget.limits)
	var last crdt.Slot // a slot may come more than once, and only Add merges its cells
	for first := true; s.Next(); first = false {
		slot := s.Slot()
		var err error
		if first || crdt.CompareSlots(slot, last) != 0 {
			last.Time, last.Class, last.Key = slot.Time, slot.Class, append(last.Key[:0], slot.Key...)
			err = store.Put(ctx, slot, s.Cell())
		} else {
			slot.Key = bytes.Clone(slot.Key)
			err = store.Add(ctx, []crdt.Delta{{Slot: slot, Cell: bytes.Clone(s.Cell())}})
		}
		if err != nil {
			return nil, err
		}
	}
	return store, s.Err()
}
