package emission

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
)

const (
	// orderFor is how long an order is kept after it was last asked for. A dry run ends then.
	orderFor = 20 * time.Second
	// maxOrders bounds the unfinished orders of an outlet.
	maxOrders = 8
)

// Order is an operator's request to repair sinks, or only to compare them.
type Order struct {
	ID         string
	Generation crdt.GenerationID
	Outlets    []string
	DryRun     bool
	Without    []crdt.RegionID // whose targets count as empty
}

// Order begins an order unless this leader knows its ID, and returns how far each outlet is. The caller asks again until none is Running,
// so an order survives a change of leader. It returns nothing where the region does not send.
func (e *Emission) Order(o Order) (list []Report) {
	st := e.c.Replica.State()
	for _, outlet := range o.Outlets {
		n := outletID{o.Generation, outlet}
		g := n.in(st)
		if g != nil && g.Outbox.SharedTarget && !st.Emits(g) && !g.Dormant() { // the caller expects an answer from every region
			list = append(list, Report{Sink: outlet, State: Done})
		}
		if g == nil || !st.Emits(g) {
			continue
		}
		report := Report{State: Running}
		switch r, runs := e.runners.Runner(n); {
		case !g.Outbox.Serves():
			report.State = Done
		case !g.Fed():
			report.Detail = errUnfed.Error()
		case runs:
			report = r.withCopies(r.order(o), o)
		}
		report.Sink = outlet
		list = append(list, report)
	}
	return list
}

// orders are the requests of `job repair` that a runner has received. It is safe for concurrent use.
type orders struct {
	mu      sync.Mutex
	list    []*order
	closed  bool
	dryRuns sync.WaitGroup
}

type order struct {
	Order
	accepted bool // the pending repair has it, or it is a dry run
	report   Report
	expiry   *time.Timer
	cancel   context.CancelFunc
}

func (x *order) running() bool { return x.report.State == Running }

// repairPending reports whether the runner's next pass carries the order out.
func (x *order) repairPending() bool { return x.accepted && !x.DryRun && x.running() }

func (r *runner) order(o Order) Report {
	all := &r.orders
	all.mu.Lock()
	defer all.mu.Unlock()
	x, known := lists.Find(all.list, func(x *order) bool { return x.ID == o.ID })
	if !known {
		if all.closed || lists.Count(all.list, (*order).running) >= maxOrders {
			return Report{State: Running, Detail: "it waits for its turn"}
		}
		ctx, cancel := context.WithCancel(context.Background())
		x = &order{Order: o, accepted: o.DryRun, report: Report{State: Running}, cancel: cancel}
		x.expiry = time.AfterFunc(orderFor, func() { all.forget(x) })
		all.list = append(all.list, x)
		if o.DryRun {
			all.dryRuns.Go(func() { all.set(x, r.dryRun(ctx, x)) })
		}
		clock.Wake(r.wake)
	}
	x.expiry.Reset(orderFor)
	if o.DryRun || !x.running() {
		return x.report.current()
	}
	report := r.report.Load().current()
	report.State = Running
	report.Detail = cmp.Or(r.e.reasons.of(r.outletID), report.Detail)
	report.Blocked = r.failing.Load()
	return report
}

// dryRun compares, and writes nothing. Rows that are on their way are no differences.
func (r *runner) dryRun(ctx context.Context, x *order) Report {
	st := r.e.c.Replica.State()
	g := r.in(st)
	if g == nil {
		return Report{State: Failed, Detail: "the sink was removed"}
	}
	s := r.newSinkDiff(st, g, x.Without)
	defer s.close()
	s.dry = true
	r.orders.set(x, Report{State: Running, of: s})
	err := r.withExpected(s.sent.addDirty)
	if err == nil {
		err = s.run(ctx)
	}
	if err == nil && r.e.reasons.of(r.outletID) == "" {
		err = s.countFrozen(ctx, st, x.Without)
	}
	report := Report{State: Done}
	switch {
	case ctx.Err() != nil: // the next leader gets the order
		return Report{State: Running}
	case errors.Is(err, emit.ErrUnreadable):
		return Report{State: Unreadable, Detail: err.Error()}
	case errors.As(err, new(*regionError)):
		return Report{State: Waiting, Detail: err.Error()}
	case err != nil:
		return Report{State: Failed, Detail: err.Error()}
	case r.e.reasons.of(r.outletID) != "":
		report = Report{State: Failed, Detail: "its rows wait: " + r.e.reasons.of(r.outletID)}
	}
	report.take(s)
	return report
}

// each calls do with each order, under the lock.
func (all *orders) each(do func(*order)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, x := range all.list {
		do(x)
	}
}

func (all *orders) set(x *order, report Report) {
	all.mu.Lock()
	defer all.mu.Unlock()
	x.report = report
}

func (all *orders) forget(x *order) {
	x.cancel()
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, func(other *order) bool { return other == x })
}

// waiting reports whether an order is not in the pending repair yet.
func (all *orders) waiting() (found bool) {
	all.each(func(x *order) { found = found || !x.accepted })
	return found
}

// accept notes that a pass will begin after all orders came.
func (all *orders) accept() {
	all.each(func(x *order) { x.accepted = true })
}

// without lists the regions that the next pass is to leave out.
func (all *orders) without() (regions []crdt.RegionID) {
	all.each(func(x *order) {
		if x.repairPending() {
			regions = append(regions, x.Without...)
		}
	})
	return regions
}

// finish answers the orders that a pass has carried out.
func (all *orders) finish(report Report) {
	all.each(func(x *order) {
		if x.repairPending() {
			x.report = report
		}
	})
}

// addCopies counts frozen rows for the orders whose pass has asked for them.
func (all *orders) addCopies(rows uint64) {
	all.each(func(x *order) {
		if !x.DryRun && x.report.State == Done {
			x.report.Missing += rows
			x.report.Written += rows
		}
	})
}

// close ends all orders, and takes no more.
func (all *orders) close() {
	all.mu.Lock()
	all.closed = true
	all.mu.Unlock()
	all.each(func(x *order) {
		x.expiry.Stop()
		x.cancel()
	})
	all.dryRuns.Wait()
}
