package emission

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// The states of a repair, as the API and the metrics name them.
const (
	Running    = "running"
	Waiting    = "waiting"    // for another region's target
	Open       = "open"       // only for windows that have not closed here
	Unreadable = "unreadable" // the sink gets all rows again instead
	Failed     = "failed"
	Done       = "done"
)

// Report is the state of one outlet's repair.
type Report struct {
	Sink, State string
	Causes      []string
	Detail      string // what it waits for, or why it can't read
	Blocked     bool   // the last attempt to write to the sink has failed

	Read, Equal, Missing, Different, Extra, Rejected, Written uint64
	Examples                                                  []string

	of             *sinkDiff // which goes on reading, or nil
	restateFailure error     // of the last try
}

// current returns the report with the latest count of its sink diff.
func (r Report) current() Report {
	if r.of != nil {
		r.Read = r.of.read.Load()
	}
	return r
}

// take adds the results of a sink diff that has ended.
func (r *Report) take(s *sinkDiff) {
	r.Read = s.read.Load()
	r.Equal = s.tally[repair.Equal]
	r.Missing = s.tally[repair.Missing]
	r.Different = s.tally[repair.Different]
	r.Extra = s.tally[repair.Extra]
	r.Rejected = s.tally[repair.Rejected]
	r.Examples = s.examples
	r.of = nil
}

// repairState returns the state of an outbox's repair, or "" if there is nothing to say.
func repairState(o *outbox.State) string {
	switch _, restates := reported(o); {
	case o.PassDue():
		return Running
	case o.Away || restates:
		return Waiting
	case o.PendingRepair.Owed():
		return Open
	case o.Unreadable && sinks.KindOf(o.Outlet).Readable:
		return Unreadable
	}
	return ""
}

func causesOf(o *outbox.State) []string {
	causes := o.PendingRepair.Causes.Names()
	if slices.ContainsFunc(o.Restatements, outbox.Restatement.Moved) {
		causes = append(causes, movedConsumers)
	}
	if _, pending := pendingCopy(o); pending {
		causes = append(causes, frozenRows)
	}
	return causes
}

func (r *runner) describeRepair(g *shard.OutletView) Report {
	report := Report{Sink: r.sink, State: repairState(&g.Outbox), Causes: causesOf(&g.Outbox), Detail: r.attempts.why()}
	switch x, restates := reported(&g.Outbox); {
	case report.State != Running && restates:
		report.Detail, report.restateFailure = r.restating.describe(x), r.restating.failure
	case report.State != Running:
		report.Detail = cmp.Or(report.Detail, r.lastWhy)
	case !g.Fed():
		report.Detail = errUnfed.Error()
	case slices.ContainsFunc(g.Origins(), g.Discarded):
		report.Detail = "it waits for the state of a sealed source"
	}
	switch p := r.pass; {
	case p == nil:
	case p.phase() == diffing:
		report.of = p.sinkDiff
	case p.unread: // it knows of no row whether it differs
		report.Written = p.written
	default:
		report.take(p.sinkDiff)
		report.Written = p.written
	}
	return report
}

// publish shows the state of the repair to the metrics and to Repairs. g is nil if the region does not send.
func (r *runner) publish(g *shard.OutletView) {
	was := r.report.Load()
	now := &noReport
	if g != nil && repairState(&g.Outbox) != "" {
		now = new(r.describeRepair(g))
	}
	r.report.Store(now)
	r.e.c.Metrics.setOwed(r.job, r.sink, was.State, now.State)
}

var noReport Report

// Repairs lists the repairs that a generation's outlets owe, and the sinks that may not be read.
func (e *Emission) Repairs(id crdt.GenerationID) (list []Report) {
	st := e.c.Replica.State()
	g := st.Generation(id)
	if g == nil {
		return nil
	}
	for outlet, box := range g.Outboxes() {
		if !st.EmitsBy(g, box) {
			continue
		}
		var report Report
		if r, runs := e.runners.Runner(outletID{id, outlet}); runs {
			report = r.report.Load().current()
		}
		report.Sink = outlet
		report.State = repairState(box)
		report.Causes = causesOf(box)
		if report.State != "" {
			list = append(list, report)
		}
	}
	return list
}
