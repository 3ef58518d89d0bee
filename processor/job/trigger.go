package job

import (
	"strconv"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// trigger reads every and count of a global window.
func (p *parser) trigger(every, count strict.Pair) {
	if every.Given() && every.Value.Value == "change" {
		p.job.EachChange = true
		p.job.Trigger.Every = plan.DefaultEvery
	} else {
		p.duration(&p.job.Trigger.Every, every, "window.every", 1)
	}
	if !count.Given() {
		return
	}
	n, err := strconv.ParseUint(count.Value.Value, 10, 63)
	switch {
	case every.Given():
		p.Fail(count.Key, "every or count", "a global window has both every and count")
	case count.Value.ShortTag() != "!!int":
		p.Fail(count.Value, "a number of records, at least 1", "window.count is %s", strict.KindOf(count.Value))
	case err != nil || n == 0:
		p.Fail(count.Value, "a number of records, at least 1", "window.count is %s", strict.Shorten(count.Value.Value))
	default:
		p.job.Trigger.Count = n
	}
}

// triggerWarnings warns of a global window that has sinks or a trigger, and not both.
func (j *draft) triggerWarnings() []string {
	switch sinks := len(j.Plan.Emit.Sinks) > 0; {
	case j.Window.Kind != keyspace.Global || sinks == j.Trigger.Set() || j.prompted:
		return nil
	case sinks:
		either := j.sourceMap().Either
		return []string{either("emit.sinks", "the sinks") + " get no rows of a global window, which has no end that could pass: say when to send them, such as " +
			either("{global: true, every: change}, {global: true, every: 10s} or {global: true, count: 100}",
				"window.every = 'change', window.every = '10s' or window.count = 100")}
	}
	return []string{"the window's every or count says when rows are sent, and the job has no " + j.sourceMap().Name("emit.sinks")}
}
