package shard

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// joined calls read with a reader of a generation whose first stage is a join, and with the span as the shard sees it. If there are keys,
// it reads no others.
func (s *Snapshot) joined(g *StageView, keys [][]byte, span job.Span, read func(*rows.JoinReader, job.Span) error) error {
	span = s.shardSpan(g, span)
	if span.LeftOut == nil {
		span.LeftOut = func(key []byte, end int64, why error) { s.NoteLeftOut(g, key, end, why) }
	}
	var open []*keyspace.Iter
	err := rows.ReadJoin(g.Spec, s.seams(g), func() (cursors []rows.Cursor, err error) {
		for _, region := range g.Origins() {
			it, err := s.Iter(g, region, g.Horizon+1, crdt.MaxTime)
			if err != nil {
				return nil, err
			}
			g.endAfter(it, keys)
			open, cursors = append(open, it), append(cursors, it)
		}
		return cursors, nil
	}, span, read)
	for _, it := range open {
		if e := it.Close(); e != nil {
			err = errors.Join(err, e)
		}
	}
	return err
}

// seams lists where a stage's join has taken over from one with another interval.
func (s *State) seams(g *StageView) []plan.Seam {
	if !g.Spec.Needs().Pairs {
		return nil
	}
	return s.Lineage(g.Generation).SeamsOf(g.ID)
}

// followSeams has a join's rows fed again if a seam has come or gone among those that were fed.
func (a *applier) followSeams(before *State) {
	for _, g := range a.st.Generations() {
		was, now := before.seams(g.First()), a.st.seams(g.First())
		changes := func(s plan.Seam) bool {
			return slices.Contains(was, s) != slices.Contains(now, s) && s.At < max(g.First().feeder().Planned(), g.First().feeder().Shown)
		}
		if slices.ContainsFunc(slices.Concat(was, now), changes) {
			a.rewind(a.edit(g.ID), 0)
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
