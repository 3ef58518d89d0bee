package shard

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Rows calls each with the rows of a generation in a span, by window end, window start, key; the shard's own horizon
// overrides the span's. Rows are complete where the watermark has passed their window. each must not keep the row; its
// error ends the walk and is returned as it is.
func (s *Snapshot) Rows(g *StageView, span rows.Span, each func(*rows.Row) error) error {
	if g.Spec.Stored != nil {
		return s.inputRows(g, nil, span, each)
	}
	if g.Spec.Groups != nil {
		return s.groupReader(g, nil).Rows(s.shardSpan(g, span), g.setComplete(each))
	}
	if g.Spec.Computed != nil {
		return s.computedRows(g, nil, span, each)
	}
	if g.looksUp() {
		return s.virtualRows(g, nil, span, each)
	}
	if g.Spec.Needs().Pairs {
		return s.withReader(g, nil, span, func(r rows.Reader, span rows.Span) error { return r.Rows(span, g.setComplete(each)) })
	}
	if maker := rows.NewMaker(g.Spec); maker.KeepsTotals() && maker.ManySlices() {
		if done, err := s.totalsOf(g, span, false).slicedRows(nil, each); done || err != nil {
			return err
		}
	}
	if s.memory != nil && rows.NewMaker(g.Spec).HoldsSlices() {
		return s.slicedRows(g, span, each)
	}
	if g.Spec.Window.Kind == keyspace.Session && span.From > g.Horizon {
		if keys, known, err := s.endingKeys(g, span); err != nil {
			return err
		} else if known {
			return s.RowsOfKeys(g, keys, span, each)
		}
		return s.endingSessions(g, nil, span, each)
	}
	return s.rows(g, span, each, func(it *keyspace.Iter, _, last int64) rows.Stream {
		if keys := span.Keys; g.Spec.Window.Kind == keyspace.Global && (keys.Least != nil || keys.Greatest != nil) {
			it.EndAfter(keys.Greatest)
			it.SkipTo(crdt.Slot{Time: last, Key: keys.Least})
		}
		return it
	})
}

// RowsOf is Rows for a single key. It skips the slots of other keys. The key of a select may lack its last member, `row`.
func (s *Snapshot) RowsOf(g *StageView, key []byte, span rows.Span, each func(*rows.Row) error) error {
	return s.RowsOfKeys(g, [][]byte{key}, span, each)
}

// RowsOfKeys is RowsOf for several keys, in one walk. They must be sorted, and none may be the beginning of another.
func (s *Snapshot) RowsOfKeys(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	if g.Spec.Stored != nil && len(keys) > 0 {
		return s.inputRows(g, keys, span, each)
	}
	if g.Spec.Groups != nil && len(keys) > 0 {
		return s.groupReader(g, keys).Rows(s.shardSpan(g, span), g.setComplete(each))
	}
	if g.Spec.Computed != nil && len(keys) > 0 {
		return s.computedRows(g, keys, span, each)
	}
	if g.looksUp() {
		return s.virtualRowsOf(g, keys, span, each)
	}
	if rows.NewMaker(g.Spec).KeepsTotals() && len(keys) > 0 {
		return s.totalsOf(g, span, true).rowsOf(keys, each)
	}
	if g.Spec.Window.Kind == keyspace.Session && span.From > g.Horizon && len(keys) > 0 {
		return s.endingSessions(g, keys, span, each)
	}
	if !g.Spec.Needs().Pairs {
		return s.storedRowsOf(g, keys, span, each)
	}
	return s.withReader(g, keys, span, func(r rows.Reader, span rows.Span) error { return r.RowsOf(keys, span, g.setComplete(each)) })
}

// inputRows reads a stage with a plan.StoredInput: some sorted keys, or all for nil.
func (s *Snapshot) inputRows(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	var open []*keyspace.Iter
	copied, give := g.Spec.Stored.Versioned() && g.Spec.Stored.Holder.Broadcasts(), g.setComplete(each)
	err := rows.ReadStored(g.Spec, s.joinStore(g, nil, &open), keys, s.shardSpan(g, span), func(row *rows.Row) error {
		if members, _ := record.Cut(row.Key); copied && g.Shards.Of(members) != s.cfg.Shard { // only one shard shows its copy
			return nil
		}
		return give(row)
	})
	if failed := closeAll(open); failed != nil {
		return errors.Join(err, failed)
	}
	return err
}

func (s *Snapshot) storedRowsOf(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	if side, ok := g.Carried[g.Spec.Number].At(s.Index); ok && side.Covers(span) && len(keys) > 0 && valuesIn(keys[0]) == len(g.Spec.Key) {
		return s.carriedRowsOf(side, g, keys, span, each)
	}
	return s.rows(g, span, each, func(it *keyspace.Iter, from, to int64) rows.Stream { return g.keyStream(it, keys, from, to) })
}

// rows makes the rows of a stream for each copy, and of further streams of other keys.
func (s *Snapshot) rows(g *StageView, span rows.Span, each func(*rows.Row) error,
	stream func(it *keyspace.Iter, from, to int64) rows.Stream, streams ...rows.Stream) (err error) {
	span = s.shardSpan(g, span)
	span.EmptyKey = g.Shards.Of(nil) == s.cfg.Shard
	from, to := rows.SlotTimes(g.Spec.Window, span)
	if from > to {
		return nil
	}
	if rows.FollowsSweeps(g.Spec.Inputs) { // the rows of any key need them all
		var sweeps []*keyspace.Iter
		sweeps, err = g.openSweeps(s.view)
		defer func() { err = errors.Join(err, closeAll(sweeps)) }()
		if err != nil || to < rows.VersionsTime {
			return err
		}
		streams = append(lists.Map(sweeps, func(it *keyspace.Iter) rows.Stream { return it }), streams...)
		from = rows.VersionsTime
	}
	for _, c := range g.copies() {
		it, err := s.view.Iter(c, from, to)
		if err != nil {
			return fmt.Errorf("read the rows of job %s: %w", g.Name, err)
		}
		defer func() { err = errors.Join(err, it.Close()) }()
		streams = append(streams, stream(it, from, to))
	}
	if maker := rows.NewMaker(g.Spec); maker.KeepsTotals() && !maker.Window.Sliced() && len(streams) > 0 {
		_, keyed := streams[0].(*keyStream)
		return maker.RowsWithTotals(span, rows.MergeStreams(streams...), s.totalsOf(g, span, keyed), keyed, g.setComplete(each))
	}
	return rows.NewMaker(g.Spec).Rows(span, rows.MergeStreams(streams...), g.setComplete(each))
}

// SessionOver calls each with the row that now contains the key's session that once ended at end; see rows.Maker.SessionOver.
func (s *Snapshot) SessionOver(g *StageView, key []byte, end int64, span rows.Span, each func(*rows.Row) error) (err error) {
	span = s.shardSpan(g, span)
	cells := g.finder(s.view)
	defer func() { err = errors.Join(err, cells.close()) }()
	return s.sessionMaker(g).SessionOver(key, end, span, cells.lookup, g.setComplete(each))
}

func (s *Snapshot) sessionMaker(g *StageView) *rows.Maker {
	maker := rows.NewMaker(g.Spec)
	maker.Stretches = s.sessionTotalsOf(g)
	return maker
}

// setComplete says of each row whether it is complete, and passes it on.
func (g *StageView) setComplete(each func(*rows.Row) error) func(*rows.Row) error {
	each = rows.Lend(each)
	return func(r *rows.Row) error {
		r.Complete = g.isComplete(r)
		return each(r)
	}
}

// finder looks up the cells of all origins in a view. Where records have slots of their own it folds them, with iterators that it keeps
// until close.
type finder struct {
	g      *StageView
	view   *keyspace.View
	copies []keyspace.Copy
	folds  bool
	iters  []*keyspace.Iter
}

func (g *StageView) finder(view *keyspace.View) *finder {
	return &finder{g: g, view: view, copies: g.copies(), folds: g.Spec.Keys().Grouped}
}

// lookup is a keyspace.Lookup.
func (f *finder) lookup(slot crdt.Slot) (cells [][]byte, err error) {
	if f.folds {
		return f.fold(slot)
	}
	for _, c := range f.copies {
		cell, ok, err := f.view.Slot(c, slot)
		if err != nil {
			return nil, err
		}
		if ok {
			cells = append(cells, cell)
		}
	}
	return cells, nil
}

func (f *finder) fold(slot crdt.Slot) (cells [][]byte, err error) {
	for _, c := range f.copies[len(f.iters):] {
		it, err := f.view.Iter(c, crdt.MinTime, crdt.MaxTime)
		if err != nil {
			return nil, err
		}
		f.iters = append(f.iters, it)
	}
	streams := lists.Map(f.iters, func(it *keyspace.Iter) rows.Stream {
		return f.g.keyStream(it, [][]byte{slot.Key}, slot.Time, slot.Time)
	})
	folded := rows.NewMaker(f.g.Spec).Cells(rows.MergeStreams(streams...))
	for folded.Next() {
		cells = append(cells, bytes.Clone(folded.Cell()))
	}
	return cells, folded.Err()
}

// close closes the iterators. A later lookup opens new ones.
func (f *finder) close() error {
	err := closeAll(f.iters)
	f.iters = nil
	return err
}

// lookup finds the cells of all origins as the last command left them. It takes a view of the store when it is first asked.
func (a *applier) lookup(g *StageView) keyspace.Lookup {
	var stored *finder
	return func(slot crdt.Slot) ([][]byte, error) {
		if stored == nil {
			view, err := a.View()
			if err != nil {
				return nil, err
			}
			stored = g.finder(view)
		}
		cells, err := stored.lookup(slot)
		return cells, errors.Join(err, stored.close())
	}
}

// Holders lists the copies in which Snapshot.Walk finds the stage's slots.
func (g *StageView) Holders() []keyspace.Copy { return g.copies() }
