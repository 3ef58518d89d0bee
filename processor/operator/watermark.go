package operator

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// advance returns the watermark after a record that has a time, and amends the decision. lead is as in evaluator.Result.
func (o *Operator) advance(v *outcome.Decision, lead int64) (watermark int64) {
	before, timestamp := o.point.Watermark, v.Time-lead
	watermark = max(before, timestamp-o.input.Bound)
	if o.input.ProcessingTime || (o.namer != nil && o.namer.keys.BySource) {
		v.Time = watermark + o.input.Bound
		return watermark
	}
	if lead == 0 {
		o.point.Lead.Since = 0
		return watermark
	}
	if v.Outcome != crdt.Invalid && v.Reason == "" {
		v.Reason = outcome.Ahead
	}
	if !followsLead(&o.point.Lead, timestamp, lead) {
		return before
	}
	return watermark
}

// followsLead notes an event that is ahead of its timestamp, and reports whether the watermark goes to that timestamp.
//
// A stray time among old events that are being backfilled would then make all the rest late. So a time that is far ahead moves nothing,
// until the source has had no other for a while: without a watermark it would hold all windows open.
func followsLead(l *crdt.Lead, timestamp, lead int64) bool {
	l.Newest, l.Most = max(l.Newest, timestamp+lead), max(l.Most, lead)
	if lead <= plan.FarLead {
		l.Since = 0
		return true
	}
	if l.Since == 0 {
		l.Since = max(timestamp, 1)
	}
	return timestamp-l.Since >= plan.ClockSkew
}
