package operator

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/outcome"
)

// followPeak moves the point's Peak past a record, and reports whether the join can do without that record. watermark is the one after it.
// A point has room for only one peak, that of the source's newest window, so records of other windows are all kept.
func (o *Operator) followPeak(v outcome.Decision, height uint64, watermark int64) (surpassed bool) {
	if watermark == crdt.MinTime || watermark == crdt.MaxTime {
		return false
	}
	if o.mayLagBehindAggregate() {
		return false
	}
	end := o.peak.Window.NextEnd(watermark + o.input.Bound)
	start := o.peak.Window.Start(end)
	if o.point.Watermark < start-o.input.Bound {
		o.point.Peak = 0
	}
	if v.Outcome != crdt.Counted || v.Time < start || v.Time >= end {
		return false
	}
	return evaluator.Climb(&o.point.Peak, height) && o.peak.Confined(v.Time, end)
}

// mayLagBehindAggregate reports whether a record that the join could not decode may have moved the aggregate's watermark, by any amount.
// One that raises the peak may then be late for the aggregate. JSON and CSV values are valid or not whichever fields are read.
func (o *Operator) mayLagBehindAggregate() bool {
	return o.point.Counts[crdt.Invalid] > 0 && (o.input.Encoding != nil || o.input.Reading.FromKey != nil)
}
