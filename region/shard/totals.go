package shard

import (
	"bytes"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/internal/totals"
)

// stageTotals is the rows.Totals of a stage in a snapshot.
type stageTotals struct {
	snap *Snapshot
	g    *StageView
}

func (g *StageView) totalsName() totals.Stage {
	return totals.Stage{Generation: g.ID, Number: g.Spec.Number}
}

// Costly implements rows.Totals.
func (t stageTotals) Costly(key []byte) { t.snap.totals.Watch(t.g.totalsName(), key) }

// Of implements rows.Totals.
func (t stageTotals) Of(key []byte) (*crdt.Total, error) {
	return t.snap.totals.Of(t.g.totalsName(), key, t.snap.Index, func(fits func(int) bool) (_ *crdt.Running, err error) {
		iters, err := t.g.openGlobal(t.snap.view)
		defer func() { err = errors.Join(err, closeAll(iters)) }()
		if err != nil {
			return nil, err
		}
		streams := lists.Map(iters, func(it *keyspace.Iter) rows.Stream {
			return t.g.keyStream(it, [][]byte{key}, crdt.MaxTime, crdt.MaxTime)
		})
		return rows.NewMaker(t.g.Spec).AddUp(rows.MergeStreams(streams...), fits)
	})
}

// openGlobal opens the slots of a global stage. The iterators must be closed after an error too.
func (g *StageView) openGlobal(view *keyspace.View) (iters []*keyspace.Iter, err error) {
	for _, c := range g.copies() {
		it, err := view.Iter(c, crdt.MaxTime, crdt.MaxTime)
		if err != nil {
			return iters, err
		}
		iters = append(iters, it)
	}
	return iters, nil
}

// totalRowsOf is RowsOfKeys for a stage that keeps totals. It does not even seek the keys that have one, since the store merges the
// sets of each slot that it finds.
func (s *Snapshot) totalRowsOf(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	read := 0
	for i, key := range keys {
		total, err := stageTotals{s, g}.Of(key)
		if total != nil && read < i {
			err = s.storedRowsOf(g, keys[read:i], span, each)
		}
		if total != nil && err == nil {
			read = i + 1
			err = rows.NewMaker(g.Spec).RowOfTotal(s.shardSpan(g, span), key, total, g.markComplete(each))
		}
		if err != nil {
			return err
		}
	}
	if read == len(keys) {
		return nil
	}
	return s.storedRowsOf(g, keys[read:], span, each)
}

// UnfitTotals returns for how many keys of a generation this replica has no memory to keep a total.
func (m *Machine) UnfitTotals(id crdt.GenerationID) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.totals.Unfit(id)
}

// noteTotals tells the cache of totals what a command does. The store does not have the command yet.
func (m *Machine) noteTotals(before, after *State, stored storeReader, w *Writes, change *Change) {
	for _, name := range m.totals.Begin(after.Index) {
		was := before.Generation(name.Generation).Stage(name.Number)
		g := after.Generation(name.Generation).Stage(name.Number)
		switch {
		case was == nil || g == nil || !slices.Equal(was.copies(), g.copies()) || w.takeFrom(g.copies()):
			m.totals.Forget(name)
		case change.Generation == g.ID:
			if added, _ := change.Of(g.Spec); m.noteGains(g, stored, added) != nil { // a reader will meet that error
				m.totals.Forget(name)
			}
		}
	}
}

// takeFrom reports whether the writes delete or replace slots of the global window in any of some copies.
func (w *Writes) takeFrom(copies []keyspace.Copy) bool {
	copies = lists.Map(copies, keyspace.Copy.Stored)
	return slices.ContainsFunc(w.Drops, func(d Drop) bool {
		return d.All || (d.UpTo == crdt.MaxTime && slices.Contains(copies, keyspace.Copy{Generation: d.Generation, Origin: d.Origin, Number: d.Copy}))
	}) || slices.ContainsFunc(w.Replaces, func(r Replace) bool {
		return slices.Contains(copies, keyspace.Copy{Generation: r.Generation, Origin: r.Origin, Number: r.Copy})
	})
}

// noteGains notes what deltas add to the watched keys of a stage.
func (m *Machine) noteGains(g *StageView, stored storeReader, deltas []crdt.Delta) (err error) {
	keys := g.Spec.Keys()
	gains := gainFinder{g: g, stored: stored, unique: keys.Grouped}
	defer func() { err = errors.Join(err, closeAll(gains.iters)) }()
	for len(deltas) > 0 {
		key := keys.UserKey(deltas[0].Slot.Key)
		n := 1
		for n < len(deltas) && bytes.Equal(keys.UserKey(deltas[n].Slot.Key), key) {
			n++
		}
		if m.totals.Watches(g.totalsName(), key) {
			cell, err := gains.of(deltas[:n])
			if err != nil {
				return err
			}
			m.totals.Add(g.totalsName(), key, cell)
		}
		deltas = deltas[n:]
	}
	return nil
}

// gainFinder turns a command's deltas into what they add to totals. It opens the store when it first has to look for repeats.
type gainFinder struct {
	g      *StageView
	stored storeReader
	unique bool
	iters  []*keyspace.Iter
	gains  *rows.Gains
}

// of returns the cell that the deltas of one key add, as rows.Gains does.
func (f *gainFinder) of(deltas []crdt.Delta) (cell []byte, err error) {
	if !f.unique {
		cell = bytes.Clone(deltas[0].Cell)
		for i := 1; i < len(deltas) && err == nil; i++ { // further slices of a ttl
			cell, err = crdt.MergeCells(nil, cell, deltas[i].Cell)
		}
		return cell, err
	}
	if f.gains == nil {
		f.gains, err = rows.NewMaker(f.g.Spec).NewGains(f.open)
		if err != nil {
			return nil, err
		}
	}
	return f.gains.Of(deltas)
}

func (f *gainFinder) open() ([]rows.Cursor, error) {
	view, err := f.stored.View()
	if err == nil {
		f.iters, err = f.g.openGlobal(view)
	}
	return lists.Map(f.iters, func(it *keyspace.Iter) rows.Cursor { return it }), err
}
