package shard

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// sessionTotals gives the running totals of a stage's sessions to a reader or a command. It is a keyspace.Stretches.
//
// It ignores the cache's errors: a command must have the same result on a replica without the cache, and whoever reads the slots meets them.
type sessionTotals struct {
	slotSource
	cache *totals.Cache
	index uint64 // of the view
}

func (s *Snapshot) sessionTotalsOf(g *StageView) *sessionTotals {
	return &sessionTotals{s.slotsOf(g), s.totals, s.Index}
}

// read returns the read of a key's total. It takes one with any floor, since the total tells that.
func (t *sessionTotals) read(key []byte) *totals.Read {
	return &totals.Read{Stage: t.g.totalsName(), Scope: t.g.scopeOf(0, key), View: t.index, Keys: [][]byte{key}, Source: t,
		After: crdt.MaxTime, Floor: t.g.Horizon, Until: t.Window.FinalAt(t.g.Partial, t.Window.Size), Ceiling: crdt.MaxTime}
}

func (t *sessionTotals) find(r *totals.Read) *rows.SessionTotals {
	if list, _, _ := t.cache.Of(r); len(list) > 0 {
		return list[0].Sessions(t.g.Horizon)
	}
	return nil
}

// Of implements keyspace.Stretches.
func (t *sessionTotals) Of(key []byte) []keyspace.Stretch {
	if known := t.find(t.read(key)); known != nil {
		return known.Stretches
	}
	return nil
}

// Costly implements keyspace.Stretches.
func (t *sessionTotals) Costly(key []byte, session keyspace.Run) {
	if t.Window.FinalAt(session.End, t.Lateness) <= t.g.Watermark {
		return
	}
	r := t.read(key)
	known := t.find(r)
	// A trail looks at the cell before a session too.
	r.Recurs, r.Floor = true, max(r.Floor, session.Head-2*t.Window.Size)
	isLater := func(k keyspace.Stretch) bool { return k.Head > session.Tail }
	switch {
	case known == nil:
		if t.find(r) == nil {
			t.cache.Watch(r)
		}
	case session.Head <= known.Floor && !slices.ContainsFunc(known.Stretches, isLater):
		r.Anew = true
		t.cache.Watch(r)
	}
}

// lastCells returns stand-ins for the last cells of some keys' sessions with slot times in [from, to], in order. unknown has the keys whose
// slots must be read instead.
func (t *sessionTotals) lastCells(keys [][]byte, from, to int64) (cells []crdt.Delta, unknown [][]byte) {
	for _, key := range keys {
		known := t.find(t.read(key))
		if known == nil || known.Floor >= from {
			unknown = append(unknown, key)
			continue
		}
		for _, k := range known.Stretches {
			if from <= k.Tail && k.Tail <= to {
				cells = append(cells, crdt.Delta{Slot: crdt.Slot{Time: k.Tail, Key: key}, Cell: k.Total.Cell})
			}
		}
	}
	slices.SortFunc(cells, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
	return cells, unknown
}

// endingSessions makes the rows of some keys, or of all for nil, in a span that begins after the horizon. It walks only the cells in which
// sessions can end, and looks the others up.
func (s *Snapshot) endingSessions(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) (err error) {
	span = s.shardSpan(g, span)
	from, to := rows.EndTimes(g.Spec.Window, span)
	if from > to {
		return nil
	}
	known, unknown := s.sessionTotalsOf(g).lastCells(keys, from, to)
	maker, cells := s.sessionMaker(g), g.finder(s.view)
	var iters []*keyspace.Iter
	defer func() { err = errors.Join(err, closeAll(iters), cells.close()) }()
	last := rows.Stream(rows.NewSorted(known))
	if keys == nil || unknown != nil {
		iters, err = g.openSlots(s.view, from, to)
		if err != nil {
			return fmt.Errorf("read the rows of job %s: %w", g.Name, err)
		}
		last = rows.MergeStreams(last, maker.Cells(g.streamOf(iters, unknown, from, to)))
	}
	return maker.SessionsEndingIn(span, last, cells.lookup, g.setComplete(each))
}
