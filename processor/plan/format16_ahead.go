package plan

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
)

// SendsAhead reports whether the sinks of a job without DeliveryPin get rows ahead of the watermark. Each row is then made of one record,
// so no other can change it. All sinks are topics of appends, which promise nothing about windows, and no outbox changes hands.
func (p *Plan) SendsAhead() bool {
	s := p.Last()
	ofOneRecord := len(p.Stages) == 1 && s.Stateless && s.Window.Kind == keyspace.Tumbling
	return !p.delivers && ofOneRecord && p.Emit.FromEveryRegion(p.Emit.TopicOutlet()) && len(p.Emit.Sinks) > 0 && lists.All(p.Emit.Sinks, appends)
}

func appends(s sinks.Sink) bool {
	t := sinks.TraitsOf(s)
	return t.Flat != nil && !t.Flat.Upsert && !t.Ordered
}

// NewestEnd returns a window end that no row of a job which SendsAhead is beyond, given the greatest watermark of its sources.
func (p *Plan) NewestEnd(watermark int64) int64 {
	if watermark == crdt.MinTime {
		return watermark
	}
	s := p.Last()
	var bound int64
	for i := range s.Inputs {
		bound = max(bound, s.Inputs[i].Bound)
	}
	return s.Window.NextEnd(watermark + bound)
}
