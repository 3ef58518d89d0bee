package shard

import (
	"bytes"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// stageTotals makes a span's rows from the running totals of a stage in a snapshot. It is a rows.Totals.
type stageTotals struct {
	slotSource
	snap  *Snapshot
	span  rows.Span
	keyed bool // the read names its keys, as one does that follows changes
}

func (s *Snapshot) totalsOf(g *StageView, span rows.Span, keyed bool) *stageTotals {
	return &stageTotals{slotSource: s.slotsOf(g), snap: s, span: s.shardSpan(g, span), keyed: keyed}
}

func (g *StageView) totalsName() totals.Stage {
	return totals.Stage{Generation: g.ID, Number: g.Spec.Number}
}

// scopeOf returns the scope that has a key's slots of a time.
func (g *StageView) scopeOf(time int64, key []byte) totals.Scope {
	if g.Spec.Window.Sliced() || g.Spec.Window.Kind == keyspace.Session {
		time = 0
	}
	return totals.Scope{Key: string(key), End: time}
}

// read returns the read of some keys of a scope.
func (t *stageTotals) read(scope totals.Scope, keys ...[]byte) totals.Read {
	r := totals.Read{Stage: t.g.totalsName(), Scope: scope, View: t.snap.Index, Keys: keys, Source: t}
	w, now := t.Window, t.g.Partial
	if !w.Sliced() {
		r.After, r.Floor, r.Until = scope.End-1, scope.End-1, scope.End
		r.Last, r.Ceiling = scope.End, scope.End
		r.Recurs = t.keyed || scope.End > now || w.Kind == keyspace.Global
		r.Scan = !t.keyed && w.Kind != keyspace.Global
		return r
	}
	// Some closed windows stay, for late records and for the readers that are behind this one.
	kept := min(t.Lateness, w.Size) + max(w.Size/4, 4*w.Every)
	r.After = max(t.span.From, t.span.Horizon)
	r.Floor = saturatingSub(min(r.After, now), kept)
	r.Until = w.FinalAt(now, w.Size)
	_, r.Last = rows.SlotTimes(w, t.span)
	switch {
	case r.After >= saturatingSub(now, w.Size+kept):
		r.Recurs, r.Ceiling = true, crdt.MaxTime
	case !t.keyed && r.After >= saturatingSub(t.span.To, w.Size/8):
		// A backfill takes a few windows at a time, and all slots up to the watermark would not fit. So it loads them in stretches.
		r.Recurs, r.Floor = true, r.After
		_, r.Ceiling = w.SlotRange(w.FinalAt(t.span.To, w.Size/2))
	}
	return r
}

// Costly implements rows.Totals.
func (t *stageTotals) Costly(end int64, key []byte) {
	r := t.read(t.g.scopeOf(end, key))
	t.snap.totals.Watch(&r)
}

// Of implements rows.Totals.
func (t *stageTotals) Of(end int64, key []byte) (*rows.Total, error) {
	r := t.read(t.g.scopeOf(end, key), key)
	list, known, err := t.snap.totals.Of(&r)
	switch {
	case len(list) > 0:
		return list[0].Total, nil
	case known && t.Window.Sliced():
		return new(rows.Total), nil
	}
	return nil, err
}

// slotSource is the totals.Source of a stage.
type slotSource struct {
	*rows.Maker
	g    *StageView
	view func() (*keyspace.View, error) // a command opens one only if it has to
}

func (s *Snapshot) slotsOf(g *StageView) slotSource {
	return slotSource{rows.NewMaker(g.Spec), g, func() (*keyspace.View, error) { return s.view, nil }}
}

// AddUp implements totals.Source.
func (t slotSource) AddUp(keys [][]byte, floor, ceiling int64, add func(crdt.Slot, []byte) error) (err error) {
	view, err := t.view()
	if err != nil {
		return err
	}
	from, to := floor+1, ceiling
	iters, err := t.g.openSlots(view, from, to)
	defer func() { err = errors.Join(err, closeAll(iters)) }()
	if err != nil {
		return err
	}
	return t.Maker.AddUp(t.g.streamOf(iters, keys, from, to), add)
}

// streamOf merges what openSlots has opened: the slots of some sorted keys, or of all for nil.
func (g *StageView) streamOf(iters []*keyspace.Iter, keys [][]byte, from, to int64) rows.Stream {
	streams := lists.Map(iters, func(it *keyspace.Iter) rows.Stream {
		if keys == nil {
			return it
		}
		return g.keyStream(it, keys, from, to)
	})
	return rows.MergeStreams(streams...)
}

// openSlots opens the stage's slots whose times are in [from, to]. The iterators must be closed after an error too.
func (g *StageView) openSlots(view *keyspace.View, from, to int64) (iters []*keyspace.Iter, err error) {
	for _, c := range g.copies() {
		it, err := view.Iter(c, from, to)
		if err != nil {
			return iters, err
		}
		iters = append(iters, it)
	}
	return iters, nil
}

// slicedRows makes the rows of some keys, or of all for nil, if the totals of all keys are there. It reports whether it has.
func (t *stageTotals) slicedRows(keys [][]byte, each func(*rows.Row) error) (done bool, err error) {
	r := t.read(totals.AllKeys, keys...)
	if r.After >= t.span.To || t.Window.NextEnd(r.After) > t.span.To {
		return true, nil
	}
	list, known, err := t.snap.totals.Of(&r)
	if known {
		return true, t.NewTotalRows(t.span, t.g.setComplete(each)).MakeAll(list)
	}
	if keys == nil {
		t.snap.totals.Watch(&r)
	}
	return false, err
}

// rowsOf is RowsOfKeys for at least one key. It does not even seek those that have a total, since the store merges the sets of each slot
// that it finds.
func (t *stageTotals) rowsOf(keys [][]byte, each func(*rows.Row) error) error {
	sliced, end := t.Window.Sliced(), t.span.To
	oneWindow := t.span.From == end-1 || t.Window.Kind == keyspace.Global
	if sliced {
		if done, err := t.slicedRows(keys, each); done || err != nil {
			return err
		}
	} else if !oneWindow {
		return t.snap.storedRowsOf(t.g, keys, t.span, each)
	}
	var known []rows.KeyTotal
	var unknown [][]byte
	for _, key := range keys {
		total, err := t.Of(end, key)
		switch {
		case err != nil:
			return err
		case total != nil:
			known = append(known, rows.KeyTotal{Key: key, Total: total})
			continue
		case sliced:
			t.Costly(end, key)
		}
		unknown = append(unknown, key)
	}
	switch {
	case oneWindow && known != nil:
		return t.mergedRows(known, unknown, each)
	case unknown == nil:
		return t.NewTotalRows(t.span, t.g.setComplete(each)).MakeAll(known)
	}
	return t.snap.storedRowsOf(t.g, keys, t.span, each)
}

// mergedRows makes the rows of one window in the order of their keys: some of totals, and the others in one walk over their slots.
func (t *stageTotals) mergedRows(known []rows.KeyTotal, unknown [][]byte, each func(*rows.Row) error) (err error) {
	made := t.NewTotalRows(t.span, t.g.setComplete(each))
	if unknown != nil {
		err = t.snap.storedRowsOf(t.g, unknown, t.span, func(row *rows.Row) error {
			for ; len(known) > 0 && bytes.Compare(known[0].Key, row.Key) < 0; known = known[1:] {
				if err := made.Make(t.span.To, known[0]); err != nil {
					return err
				}
			}
			return each(row)
		})
	}
	for i := 0; i < len(known) && err == nil; i++ {
		err = made.Make(t.span.To, known[i])
	}
	return err
}

// UnfitTotals returns for how many keys of a generation this replica has no memory to keep a total.
func (m *Machine) UnfitTotals(id crdt.GenerationID) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.totals.Unfit(id)
}
