package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// link converts times between a stage and the one that it feeds.
type link struct {
	from, to keyspace.Window
	delay    int64 // see plan.Edge
	exact    bool  // see plan.Flow
	session  int64 // how far a session that the horizon has cut may end after it
}

// linkOf returns the link of an edge.
func linkOf(p *plan.Plan, e plan.Edge) link {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	l := link{from: from.Window, to: to.Window, delay: e.Delay, exact: p.FlowOf(e.Number).Exact}
	if l.from.Kind == keyspace.Session {
		l.session = from.Plan.MaxSession + l.from.Size
	}
	return l
}

// closed returns the time before which the windows that end at or below t hold all rows.
func (l link) closed(t int64) int64 {
	if l.from.Kind == keyspace.Session || l.from.Kind == keyspace.Global {
		return t
	}
	return l.from.LastEnd(t)
}

// watermark returns the fed stage's watermark once it has the windows up to t.
func (l link) watermark(t int64) int64 {
	if !l.exact {
		t = l.closed(t)
	}
	return saturatingSub(t, l.delay)
}

// after returns how far a whole Feed takes a part with a horizon.
func (l link) after(c *Feed, horizon int64) progress {
	to := c.Cursor.To
	if l.from.Kind == keyspace.Global { // its cursor is not a time
		to = c.Watermark
	}
	partial := to
	switch {
	case c.Ahead && l.from.Kind == keyspace.Global:
		partial = c.PartialWatermark
	case c.Ahead:
		partial = min(to, c.PartialWatermark)
	}
	return progress{fed: true, watermark: l.watermark(min(to, c.Watermark)), partial: l.watermark(partial), settled: l.watermark(min(to, c.Settled)),
		horizon: horizon, incomplete: c.Partial}
}

// down returns the horizon that drops every window of the fed stage that reads one at or below h.
func (l link) down(h int64) int64 {
	if h == crdt.MinTime || l.to.Kind == keyspace.Global || l.from.Kind == keyspace.Global {
		return crdt.MinTime
	}
	return l.to.EndOfLast(l.closed(h) + l.session - 1)
}

// up returns the highest horizon of the feeding stage that takes the fed one's no higher than floor.
func (l link) up(floor int64) int64 {
	if floor == crdt.MinTime || l.to.Kind == keyspace.Global {
		return crdt.MinTime
	}
	if !l.to.Sliced() {
		return saturatingSub(l.to.LastEnd(floor), l.session)
	}
	return saturatingSub(l.to.Start(l.to.NextEnd(floor)), l.session)
}
