package lifecycle

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/sharing"
)

// maxNeighbourWarnings is about how many warnings name other jobs.
const maxNeighbourWarnings = 16

// liveJobs returns the generation that serves a job, or nil, and all generations of other jobs and pipes.
func (m *Manager) liveJobs(name string) (same *plan.Plan, others []*plan.Plan) {
	state := m.o.Router.State(0)
	if state == nil {
		return nil, nil
	}
	serving, _ := state.Catalog().Serving(name)
	for _, e := range state.Catalog().Jobs() {
		switch g := state.Generation(e.Generation); {
		case g == nil:
		case e.Generation == serving.Generation:
			same = g.Plan
		case g.Plan.Name != name:
			others = append(others, g.Plan)
		}
	}
	return same, others
}

// neighbours is liveJobs as it will be when a file's turn comes.
func (c Call) neighbours(name string) (same *plan.Plan, others []*plan.Plan) {
	same, others = c.liveJobs(name)
	for _, b := range c.before {
		others = slices.DeleteFunc(others, func(o *plan.Plan) bool { return o.Name == b.Name && o.Meaning() == b.Meaning() })
		others = append(others, b)
	}
	return same, others
}

// checkSinks returns a job's misfits, and what is wrong with the targets of its sinks. What the job already runs with is a warning, so that its
// file can be applied again.
func (c Call) checkSinks(file string, j *plan.Plan) (problems, warnings []string) {
	live, others := c.neighbours(j.Name)
	for _, e := range MisfitsOf(j) {
		if live != nil && slices.ContainsFunc(MisfitsOf(live), func(known strict.Error) bool { return known.Expected == e.Expected }) {
			warnings = append(warnings, e.Error())
		} else {
			problems = append(problems, e.Error())
		}
	}
	for i := 0; live != nil && i < len(j.Emit.Sinks); i++ {
		sink := j.Emit.Sinks[i]
		if why := sharing.Rekeyed(sink, j, live); why != "" {
			problems = append(problems, fmt.Sprintf("%s: the sink %s %s %s", file, sink.Kind(), sink.Target(), why))
		}
	}
	if twice := c.writesTwice(j); twice != "" && (live == nil || c.writesTwice(live) == "") {
		problems = append(problems, file+": "+twice)
	}
	replaces := func(o plan.Overlap) bool { return o.Replaces }
	for _, other := range others {
		known := live != nil && slices.ContainsFunc(live.Overlaps(other, c.place), replaces)
		for _, o := range j.Overlaps(other, c.place) {
			if o.Replaces && !known {
				problems = append(problems, file+": "+o.Text+c.orDelete(other))
			} else if len(warnings) < maxNeighbourWarnings {
				warnings = append(warnings, o.Text)
			}
		}
	}
	return problems, append(warnings, orderWarnings(j, others)...)
}

// MisfitsOf lists what a job may have only if it runs with that already.
func MisfitsOf(j *plan.Plan) strict.ErrorList {
	list, _ := errors.AsType[strict.ErrorList](j.Review.Unfit)
	return list
}

// writesTwice names two sinks of a job that reach one target under different names, or returns "". The parser finds those with one name.
func (m *Manager) writesTwice(j *plan.Plan) string {
	for i, sink := range j.Emit.Sinks {
		for k, earlier := range j.Emit.Sinks[:i] {
			if o := sinks.OverlapOf(sink, earlier, m.place); (o.Replaces || o.Topic != "") && sink.Target() != earlier.Target() {
				return fmt.Sprintf("%s and %s both write to %s", j.SourceMap().Sink(i), j.SourceMap().Sink(k), o.Text)
			}
		}
	}
	return ""
}

// orDelete returns the other way out of a clash with a job, unless that comes with the same file.
func (c Call) orDelete(other *plan.Plan) string {
	if slices.Contains(c.before, other) {
		return ""
	}
	return ", or delete job " + other.Name + " first"
}

// ConflictWarnings lists the targets that a live job shares with others, and the topics between them that are not in time order.
func (m *Manager) ConflictWarnings(id crdt.GenerationID) (warnings []string) {
	g := m.o.Router.State(0).Generation(id)
	if g == nil {
		return nil
	}
	live := g.Plan
	_, others := m.liveJobs(live.Name)
	for i := 0; i < len(others) && len(warnings) < maxNeighbourWarnings; i++ {
		for _, o := range live.Overlaps(others[i], m.place) {
			warnings = append(warnings, o.Text)
		}
	}
	return append(warnings, orderWarnings(live, others)...)
}

func (m *Manager) place(sink sinks.Sink) string {
	if m.o.Places == nil {
		return ""
	}
	return m.o.Places(sink)
}
