package shard

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// KeptAtFloor returns the end of the first window that a feeder's stage keeps if the fed one has a floor. It is not ok if that drops nothing.
func (g *OutletView) KeptAtFloor(floor int64) (end int64, ok bool) {
	horizon := g.edges[g.Outbox.Feeds-1].link.up(floor)
	if horizon <= g.Horizon || floor == crdt.MaxTime {
		return 0, false
	}
	return g.Spec.Window.NextEnd(horizon), true
}

// NeedsWindowsBefore reports whether a stage that ReachesBreaks needs earlier windows for the matches from the one with an end on.
func (s *Snapshot) NeedsWindowsBefore(g *StageView, end int64) (bool, error) {
	var open []*keyspace.Iter
	reader := over.NewReader(g.Spec, s.joinStore(g, nil, &open), nil)
	reader.Share(s.filters.get(g), s.Index)
	allBreak, err := reader.AllBreak(rows.Span{Horizon: end - 1, Slow: s.slowIn(g)})
	if err == nil && !allBreak {
		s.NoteCaveat(g, rows.NoBreak, end)
	}
	return !allBreak, errors.Join(err, closeAll(open))
}
