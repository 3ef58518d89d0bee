package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
)

// DefaultEvery is the time between two batches of an updating result, in ms, for a sink that does not take each change.
const DefaultEvery = 1000

// Delivery says which rows an outlet gets, and when. The zero Delivery gives it the rows of closed windows, and then their corrections.
// None of it changes a cell, or which record is late.
type Delivery struct {
	// ByRow says that each row is sent as soon as it is final, whatever its window lacks.
	ByRow bool
	// Holds says that such rows wait for the watermark to pass their Due.
	Holds bool
	// Early says that the rows of open windows are sent whenever they change.
	Early bool
	// Compared says that each row is compared with what the outlet has got before; see rows.Change.
	Compared bool
	// OnlyChanges says that no sink of the outlet wants a row that is Unchanged.
	OnlyChanges bool
	// Once says that a sink of the outlet appends each row once, and rejects its corrections.
	Once bool
	// SkipsAbsent says that rows don't wait for sources that can't be read, whatever the deployment has chosen.
	SkipsAbsent bool
	// Waits says that the outlet gets no partial rows, even if the job's other outlets do.
	Waits bool
	// Prompt says that batches follow each other as closely as the node's budget allows.
	Prompt bool
	// Every is the least time between two batches of a global window's changes, in ms.
	Every int64
}

// Ahead reports whether the outlet gets rows of windows that the watermark has not passed.
func (d Delivery) Ahead() bool { return d.ByRow || d.Early }

// DeliveryOf returns the Delivery of one of the job's outlets. For any other name it is zero.
func (p *Plan) DeliveryOf(outlet string) Delivery { return p.deliveries[outlet] }

// AnyDelivery reports whether the Delivery of any outlet passes a test.
func (p *Plan) AnyDelivery(test func(Delivery) bool) bool {
	for _, d := range p.deliveries {
		if test(d) {
			return true
		}
	}
	return false
}

// WaitsForTime reports whether any of the job's windows or rows wait for a watermark.
func (p *Plan) WaitsForTime() bool {
	hasWindows := func(s *Stage) bool { return s.Window.Kind != keyspace.Global }
	return p.needs.Owner || p.holdsRows || (p.needs.Time && slices.ContainsFunc(p.Stages, hasWindows))
}

// NeedsWatermark reports whether an outlet gets no new rows while the watermark stands still.
func (p *Plan) NeedsWatermark(outlet string) bool {
	switch d := p.DeliveryOf(outlet); {
	case !p.WaitsForTime(), d.Early, d.SkipsAbsent:
		return false
	case d.ByRow:
		return d.Holds
	}
	return true
}

// ByArrival reports whether all the job's events are timed by their arrival.
func (p *Plan) ByArrival() bool { return p.byArrival }

// DatesGlobalRows reports whether the job's rows are append-only, lie in a global window, and each have a time or a Due.
func (p *Plan) DatesGlobalRows() bool {
	last := p.Last()
	return last.Window.Kind == keyspace.Global && !last.Updating && !last.Immutable && (last.TellsDue || last.TellsTime)
}

// HoldsRows reports whether an outlet waits for the watermark to pass the times of single rows.
func (p *Plan) HoldsRows() bool { return p.holdsRows }

// DueAfter returns the watermark from which nothing more is expected at a time. Records that arrive later count as later, even within
// one millisecond, so processing time need not pass it.
func (p *Plan) DueAfter(time int64) int64 {
	if p.byArrival {
		return time
	}
	return time + 1
}

// planDelivery follows the Properties of all stages.
func (p *Plan) planDelivery() {
	p.byArrival = goesByArrival(p.Stages)
	p.deliveries = map[string]Delivery{}
	for _, outlet := range p.Emit.Outlets() {
		p.deliveries[outlet] = p.deliveryOf(outlet)
	}
	p.sendsEarly = slices.ContainsFunc(p.Emit.Outlets(), func(outlet string) bool { return p.Emit.early[outlet] })
	p.holdsRows = p.AnyDelivery(func(d Delivery) bool { return d.Holds })
	p.needs.Prompt = p.needs.Prompt || p.sendsEarly || p.AnyDelivery(Delivery.Ahead)
	for _, s := range p.Stages {
		s.TellsDue = s.WaitsForRowTime
		s.TellsTime = s.HasEventTime && s.Window.Kind == keyspace.Global
	}
	p.planFlows()
}

func (p *Plan) deliveryOf(outlet string) Delivery {
	last, all := p.Last(), p.Emit.SinksOf(outlet)
	d := Delivery{Every: last.Trigger.Every, Waits: p.Emit.waiting[outlet]}
	if !p.needs.Queries {
		return d
	}
	kind, global := sinks.KindOf(outlet), last.Window.Kind == keyspace.Global
	has := func(test func(sinks.Traits) bool) bool {
		return slices.ContainsFunc(lists.Map(all, sinks.TraitsOf), test)
	}
	early, chosen := p.Emit.early[outlet]
	d.Once = has(func(t sinks.Traits) bool { return t.Once })
	d.OnlyChanges = !has(func(t sinks.Traits) bool { return !t.Once && !t.SkipsUnchanged })
	d.Early = early && !global
	if global {
		d.ByRow = last.WaitsForRowTime && last.Trigger.Every > 0 && (d.Once || (!early && (chosen || slices.ContainsFunc(p.Stages, (*Stage).hasPattern))))
	} else {
		inTimeOrder := has(func(t sinks.Traits) bool { return t.Ordered })
		d.ByRow = !early && !last.WaitsForWindow && !inTimeOrder
	}
	d.Holds = d.ByRow && last.WaitsForRowTime
	d.ByRow = d.ByRow || p.Freezes() // such an outbox records the watermark of its last batch, which expiry waits for
	d.Compared = d.Holds || (d.Once && !(last.Immutable && (d.ByRow || global))) || has(func(t sinks.Traits) bool { return t.SkipsUnchanged })
	d.Compared = d.Compared || last.Virtual != nil // its marks also name rows that have not changed
	d.SkipsAbsent = d.Once && d.ByRow && p.byArrival
	d.Prompt = kind.TakesEachChange
	if d.Prompt && last.EachChange {
		d.Every = 0
	}
	return d
}

// NewestEnd returns the end of the last window of the stage that is sent ahead, given the time of the newest event. Of windows that
// overlap, only early results need more than the first.
func (s *Stage) NewestEnd(newest int64) int64 {
	switch w := &s.Window; {
	case newest == crdt.MinTime || w.Kind == keyspace.Global:
		return crdt.MinTime
	case w.Kind == keyspace.Session:
		return newest + w.Size
	case w.Sliced() && s.Selection() == nil && s.Plan.SendsEarly():
		return w.EndOfLast(newest)
	default:
		return w.NextEnd(newest)
	}
}

// SendsEarly reports whether any outlet gets the rows of open windows, or what a global stage makes of them.
func (p *Plan) SendsEarly() bool { return p.sendsEarly }

// KeepsOutbox reports whether an outlet can go on from its cursors and marks when its Delivery changes to another.
func (d Delivery) KeepsOutbox(before Delivery) bool {
	return d.ByRow == before.ByRow && d.Compared == before.Compared && d.Once == before.Once
}
