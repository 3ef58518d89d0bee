package shard

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// withReader calls read with a reader of a stage that has a join or OVER, and with the span as the shard sees it. If there are keys,
// it reads no others.
func (s *Snapshot) withReader(g *StageView, keys [][]byte, span rows.Span, read func(rows.Reader, rows.Span) error) error {
	span = s.shardSpan(g, span)
	if span.LeftOut == nil {
		span.LeftOut = func(key []byte, end int64, why error) { s.NoteLeftOut(g, key, end, why) }
	}
	span.Slow = s.slowIn(g)
	var open []*keyspace.Iter
	err := rows.SplitAtSeams(g.Spec, s.seams(g), span, func(seam *plan.Seam, span rows.Span) error {
		r := s.newReader(g, seam, keys, &open)
		r.UpTo(g.upTo)
		r.Share(s.filters.get(g), s.Index)
		return read(r, span)
	})
	if failed := closeAll(open); failed != nil {
		return errors.Join(err, failed)
	}
	return err
}

// slowIn returns the rows.Span.Slow of a stage.
func (s *Snapshot) slowIn(g *StageView) func(end int64) error {
	return func(end int64) error {
		s.NoteCaveat(g, rows.SlowJoin, end)
		if g.Working == nil {
			return nil
		}
		return g.Working()
	}
}

// newReader returns the reader of a stage's OVER, or else of its join. The caller closes what it has opened.
func (s *Snapshot) newReader(g *StageView, seam *plan.Seam, keys [][]byte, open *[]*keyspace.Iter) rows.Reader {
	store := s.joinStore(g, keys, open)
	if g.Spec.Over() != nil {
		r := over.NewReader(g.Spec, store, seam)
		r.CacheFrames(s.frames.get(g), s.Index)
		return r
	}
	r := join.NewReader(g.Spec, store, seam)
	for _, e := range g.Spec.Edges {
		r.Guide(e.Input, s.storeOfCopies(g, []keyspace.Copy{g.FedBy(e.Number)}, keys, open))
	}
	return r
}

// joinStore returns the slots of a join, up to the last of some keys if there are any. The caller closes what it has opened.
func (s *Snapshot) joinStore(g *StageView, keys [][]byte, open *[]*keyspace.Iter) rows.Store {
	return s.storeOfCopies(g, g.copies(), keys, open)
}

// storeOfCopies is joinStore for some of the stage's copies.
func (s *Snapshot) storeOfCopies(g *StageView, copies []keyspace.Copy, keys [][]byte, open *[]*keyspace.Iter) rows.Store {
	return func() (cursors []rows.Cursor, err error) {
		for _, c := range copies {
			it, err := s.Iter(c, g.firstTimeIn(c), crdt.MaxTime)
			if err != nil {
				return nil, err
			}
			g.endAfter(it, keys)
			*open = append(*open, it)
			cursors = append(cursors, it)
		}
		return cursors, nil
	}
}

// firstTimeIn returns a time before which a join has no slot in one of its copies. Before those of tables lie only other stages' slots.
func (g *StageView) firstTimeIn(c keyspace.Copy) int64 {
	if c.Origin != fedOrigin && lists.All(g.Spec.Inputs, func(in plan.Input) bool { return in.Staged || in.Table }) {
		return rows.SweepsTime
	}
	return g.Horizon + 1
}

// seams lists where a stage's join has taken over from one with another interval.
func (s *State) seams(g *StageView) []plan.Seam {
	if !g.Spec.Needs().Pairs {
		return nil
	}
	seams := s.Lineage(g.Generation).SeamsOf(g.ID)
	if len(seams) == 0 || !slices.Contains(g.Plan.SlicedJoins(), g.Spec.Original()) {
		return nil
	}
	return seams
}

// followSeams has a join's rows fed again if a seam has come or gone among those that were fed.
func (a *applier) followSeams(before *State) {
	for _, g := range a.st.Generations() {
		for _, join := range g.withPreviews(g.Plan.SlicedJoins()) {
			view, fed := g.Stage(join.Number), int64(crdt.MinTime)
			for i := range g.outboxes {
				if box := &g.outboxes[i]; g.follows(box, join.Number) {
					fed = max(fed, box.Planned(), box.Shown)
				}
			}
			was, now := before.seams(view), a.st.seams(view)
			changes := func(s plan.Seam) bool { return slices.Contains(was, s) != slices.Contains(now, s) && s.At < fed }
			if slices.ContainsFunc(slices.Concat(was, now), changes) {
				a.rewind(a.edit(g.ID), join.Number)
			}
		}
	}
}

// spareSeams lowers a horizon that would drop records which the windows after a seam still read.
func (s *State) spareSeams(g *StageView, horizon int64) int64 {
	for _, seam := range slices.Backward(s.seams(g)) {
		if body := g.Spec.Selection(); seam.Back(body) > 0 && horizon < seam.Until(body) {
			horizon = min(horizon, seam.At-seam.Back(body))
		}
	}
	return horizon
}
