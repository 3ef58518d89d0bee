package job

import (
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// processingTime reads whether a source's time is that of arrival. It follows the source's time.
func (p *parser) processingTime(m strict.Pair, what string, s *scope, in *plan.Input) {
	if !m.Given() {
		return
	}
	if m.Value.ShortTag() != "!!bool" {
		p.Fail(m.Value, "true or false", "%s is %s", what, strict.KindOf(m.Value))
	}
	in.SaysProcessingTime = true
	in.ProcessingTime = isTrue(m.Value)
	if in.ProcessingTime && len(p.Errs) == 0 && s.fields[in.Time.Field].Own != plan.OwnTimestamp {
		p.Fail(m.Key, "$timestamp as the source's time", "%s is true, but the source has an event time", what)
	}
}

// defaultsToProcessingTime reports whether an input's time is the log's timestamp, and serves only to order its records.
func (j *draft) defaultsToProcessingTime(in plan.Input) bool {
	rows := j.Last().Properties
	return rows.UsesOrder && !rows.UsesEventTime && plan.TimedByLog(&in) && !in.Table && in.Bound == 0 && !in.SaysProcessingTime
}

// settleProcessingTime gives the stage's inputs that default.
func (j *draft) settleProcessingTime() {
	for i, in := range j.Inputs {
		if j.defaultsToProcessingTime(in) {
			j.Inputs[i].ProcessingTime = true
		}
	}
}
