package emission

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Due lists the outlets that have rows to send. Only the shard's state decides that, whether or not their runners run.
func (e *Emission) Due() (list []stall.Observation) {
	st := e.c.Replica.State()
	owner, _ := st.Owner()
	ownerless := !st.Owns() && !st.Removed() && (owner == "" || owner == e.c.Replica.Config().Self)
	for _, whole := range st.Generations() {
		for outlet, box := range whole.Outboxes() {
			emits := st.EmitsBy(whole, box)
			if !emits && !(ownerless && whole.Sends()) {
				continue
			}
			s, due := dueRows(whole.For(outlet), outlet)
			if !due || unstarted(st, whole.For(outlet)) {
				continue
			}
			s.Cause = e.reasons.of(outletID{whole.ID, outlet})
			if !emits {
				s.Cause = "no region is known to own the shard"
			}
			if r, runs := e.runners.Runner(outletID{whole.ID, outlet}); runs {
				s.Steps, s.Waiting = r.steps.Total(), r.outlet.Waiting()
				if box.Open == nil {
					s.Pace = max(s.Pace, r.lastThrottle())
				}
				if r.failing.Load() {
					s.FailedAt = r.outlet.FailedAt()
				}
			}
			list = append(list, s)
		}
	}
	return list
}

// dueRows returns what an outlet has to send, if anything. Opening a batch is progress, and so is closing it.
func dueRows(g *shard.OutletView, outlet string) (s stall.Observation, due bool) {
	plan, open := next(g)
	if plan == nil && !open {
		return s, false
	}
	o := &g.Outbox
	s = stall.Observation{Done: 2 * int64(o.Last), Due: stall.Endless}
	s.Work = stall.Work{Generation: g.ID, Kind: stall.Rows, Subject: outlet}
	switch {
	case o.From != "":
		s.What = fmt.Sprintf("region %s has yet to tell what it sent as the owner", o.From)
	case o.Open != nil:
		s.Done, s.What = s.Done-1, "the batch with "+content(g, o.Open.To, o.Open.Partial)+" is not committed"
	case o.PendingRepair.Unsure:
		s.What = "the new owner has yet to read the sink's cursor"
	default:
		s.What = "no batch has begun for " + content(g, plan.To, plan.Partial)
		if o.Partial != crdt.MinTime { // the first batch waits for nothing
			s.Pace = time.Duration(max(g.Plan.Emit.Every(outlet), g.Delivery.Every)) * time.Millisecond
		}
	}
	return s, true
}

// content names the rows of a batch that ends at a window end.
func content(g *shard.OutletView, to int64, partial bool) string {
	switch {
	case to <= begin(g, partial):
		return fmt.Sprintf("rows that have changed (%d)", g.Outbox.Pending)
	case to == outbox.GlobalEnd:
		return "all rows"
	}
	return "windows that end by " + time.UnixMilli(to).UTC().Format(time.RFC3339Nano)
}
