package jobview

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/guarantee"
	"github.com/watershed-db/watershed/processor/plan"
)

// The modes of rows.
const (
	AppendOnly = "append-only"
	Updating   = "updating"
)

// Changelog says what kind of rows an edge or a sink carries.
type Changelog struct {
	Mode      string `json:"mode"`
	EventTime bool   `json:"event_time"` // its rows have one
}

func changelogOf(s *plan.Stage) Changelog {
	c := Changelog{AppendOnly, s.HasEventTime}
	if s.Updating {
		c.Mode = Updating
	}
	return c
}

func (c Changelog) text() string {
	if c.EventTime {
		return c.Mode + ", with event time"
	}
	return c.Mode + ", without event time"
}

// PlannedEdge is what one stage of a job file passes on to another.
type PlannedEdge struct {
	From string `json:"from"`
	To   string `json:"to"`
	Changelog
}

// NewPlannedEdges describes the edges of a job.
func NewPlannedEdges(p *plan.Plan) []PlannedEdge {
	return lists.Map(p.Edges(), func(e plan.Edge) PlannedEdge {
		from, to := p.Stages[e.From], p.Stages[e.To]
		return PlannedEdge{plan.StageLabel(from.Name, false), plan.StageLabel(to.Name, to.IsLast()), changelogOf(from)}
	})
}

// Line is the text output.
func (e PlannedEdge) Line() string {
	return fmt.Sprintf("  edge from %s to %s: %s", e.From, e.To, e.text())
}

// PlannedSink is which rows a sink of a job file gets, and when.
type PlannedSink struct {
	Sink string `json:"sink"` // KIND:TARGET
	Changelog
	WaitsFor string `json:"waits_for"`
	// Corrections is what becomes of a final row that a late record changes: "sent" or "rejected". It is empty if no row can change so.
	Corrections string `json:"corrections,omitempty"`
	// Guaranteed says that the delivery guarantee covers the sink. Otherwise Obstacles say why not.
	Guaranteed bool                 `json:"guaranteed"`
	Obstacles  []guarantee.Obstacle `json:"obstacles,omitempty"`
}

// NewPlannedSinks describes the sinks of a job.
func NewPlannedSinks(p *plan.Plan, in guarantee.Deployment) []PlannedSink {
	return lists.Map(guarantee.Of(p, in), func(c guarantee.Coverage) PlannedSink {
		s := c.Sink
		last, outlet := p.Last(), sinks.OutletOf(s)
		out := PlannedSink{Sink: s.Kind() + ":" + s.Target(), Changelog: changelogOf(last), Guaranteed: c.Covered(), Obstacles: c.Obstacles}
		if p.Needs().Owner { // a fold
			out.Changelog, out.WaitsFor = Changelog{AppendOnly, true}, "the watermark to pass the event that the function is called with"
			return out
		}
		d := p.DeliveryOf(outlet)
		out.WaitsFor = rowsWaitFor(last, d, p.Emit.Every(outlet))
		switch provisional := d.Early || (last.WaitsForRowTime && !d.ByRow && last.Window.Kind == keyspace.Global); {
		case last.Immutable:
		case provisional || last.Updating:
			out.Mode = Updating
		case sinks.TraitsOf(s).Once:
			out.Corrections = "rejected"
		default:
			out.Corrections = "sent"
		}
		return out
	})
}

// rowsWaitFor completes "its rows wait for". interval is the outlet's own least time between two batches.
func rowsWaitFor(last *plan.Stage, d plan.Delivery, interval int64) string {
	global, byArrival := last.Window.Kind == keyspace.Global, last.Plan.ByArrival()
	var waits string
	switch {
	case global && last.Trigger.Count > 0:
		waits = fmt.Sprintf("%d more records of their key", last.Trigger.Count)
	case global && !last.Trigger.Set():
		return "a trigger, which the window lacks"
	case d.Holds && byArrival:
		waits = "the region to have read all inputs up to their records"
	case d.Holds:
		waits = "the watermark to pass their own time, or their last possible match"
	case global, d.Ahead():
	case last.Plan.FollowsClock():
		waits = "the clock to pass the end of their window"
	default:
		waits = "the watermark to pass the end of their window"
	}
	if global {
		interval = max(interval, d.Every)
	}
	switch batch := "a batch, at most every " + strict.FormatDuration(interval); {
	case waits == "" && interval > 0:
		return batch
	case waits == "":
		return "nothing"
	case interval > 0:
		return waits + ", and for " + batch
	}
	return waits
}

// Line is the text output.
func (s PlannedSink) Line() string {
	line := fmt.Sprintf("  sink %s: %s; its rows wait for %s", s.Sink, s.text(), s.WaitsFor)
	if s.Corrections != "" {
		line += "; corrections are " + s.Corrections
	}
	return line
}

// GuaranteeLines are the text output that follows Line.
func (s PlannedSink) GuaranteeLines() []string {
	if s.Guaranteed {
		return []string{"    covered by the delivery guarantee"}
	}
	return lists.Map(s.Obstacles, func(o guarantee.Obstacle) string { return "    not covered by the delivery guarantee: " + o.Text })
}
