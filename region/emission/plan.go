package emission

import (
	"github.com/watershed-db/watershed/region/outbox"
	"github.com/watershed-db/watershed/region/shard"
)

// next decides what to send: the plan to propose, or that something is to be done before there can be one. It is a pure function of
// the state.
func next(g *shard.Generation) (plan *outbox.Plan, open bool) {
	o := &g.Outbox
	if o.Open != nil || o.From != "" {
		return nil, true
	}
	plan = &outbox.Plan{Generation: g.ID, N: o.Last + 1}
	switch end := lastEnd(g.Job, g.Watermark); {
	case end > o.Full:
		plan.To = end
	case lastEnd(g.Job, g.Partial) > max(o.Full, o.Partial):
		plan.To, plan.Partial = lastEnd(g.Job, g.Partial), true
	case o.Pending > 0:
		plan.To = o.Full
	default:
		return nil, false
	}
	return plan, false
}
