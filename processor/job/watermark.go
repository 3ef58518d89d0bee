package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// neverLate is the lateness of a job in which no record is late. It does not depend on the retention, which can change in place.
const neverLate = 36500 * keyspace.Day

// maxFuture reads how far a source's times may be ahead of its timestamps. It follows followDatabase.
func (p *parser) maxFuture(m strict.Pair, what string, in *plan.Input) {
	switch {
	case !m.Given() && (in.Table || in.FiltersRepeats):
		// A change's time ranks it, so one from the future would outrank those that follow in other partitions.
		in.MaxFuture = plan.FarLead
	case !m.Given():
		in.MaxFuture = plan.NoMaxFuture
		in.CapsWatermark = true
	case m.Value.Kind == yaml.ScalarNode && m.Value.Value == "none":
		in.MaxFuture = plan.NoMaxFuture
	default:
		in.MaxFuture, _ = p.Duration(m.Value, what+" (none switches it off)", 0)
	}
}

// settleLateness keeps all windows open to corrections if the file declares neither a watermark nor a lateness. j is the last stage.
func (j *draft) settleLateness() {
	if j.Plan.Fold != nil || j.saysLateness || !slices.ContainsFunc(j.Stages(), (*draft).impliesWatermark) {
		return
	}
	j.Lateness = neverLate
}

// impliesWatermark reports whether events could be late for the stage by their timestamps, although no delay is declared for those.
func (j *draft) impliesWatermark() bool {
	if j.Window.Kind == keyspace.Global || !(j.GoesByTime() || plan.HasUnique(j.Inputs)) {
		return false
	}
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool {
		return !in.Table && !in.HasLateness && !in.ProcessingTime && plan.TimedByLog(&in) && !slices.Contains(j.saysDelay, in.Index)
	})
}
