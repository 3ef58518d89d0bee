package backfill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// ChooseForView is Choose for a new job that reads the view of the Serving one. Its rows must follow from all of that view's, so
// an input that lacks any history is rejected.
func (c Change) ChooseForView() ([]Input, error) {
	c.Suffices = func(int64) Sufficiency { return TooLittle }
	c.Mirrored = func(crdt.RegionID) bool { return false }
	inputs, err := c.choose()
	for i, in := range inputs {
		if in.From == plan.NoInput || c.Serving.Dormant() { // no points tell whether the deleted records have counted
			c.rejectTrimmedTable(&inputs[i])
		}
	}
	return inputs, err
}

// WhyNoCopy returns why a new job can take no state of the Serving one, or "".
func (c Change) WhyNoCopy() string {
	upstream := c.Serving.Plan
	switch {
	case c.Job.Needs().Owner || upstream.Needs().Owner:
		return "the state of a fold can't be copied"
	case upstream.Last().Stateless:
		return "job " + upstream.Name + " has no state to copy"
	case c.Job.Last().Stateless:
		return "the new job has no state"
	case c.Job.Scope.Regional != upstream.Scope.Regional:
		return "job " + upstream.Name + " has another scope"
	case !upstream.Scope.Covers(c.Job.Scope):
		return "job " + upstream.Name + " runs in fewer regions"
	case c.Job.Start != upstream.Start:
		return "job " + upstream.Name + " has another start"
	case c.Serving.Shards.Narrow() && c.Job.NeedsAllShards() != "":
		return fmt.Sprintf("the new job needs all shards, since %s, and job %s would have to be rescaled to them first", c.Job.NeedsAllShards(), upstream.Name)
	}
	return ""
}

// MissingHistory says what the rejected inputs of a view lack, or returns "".
func (c Change) MissingHistory(inputs []Input) string {
	var topics []string
	for _, in := range lists.Filter(inputs, func(in Input) bool { return in.Way == Reject }) {
		why := in.whyNoCopy()
		if in.From == plan.NoInput {
			why = "job " + c.Serving.Plan.Name + " does not read it"
		}
		if lack := fmt.Sprintf("topic %s (%s, and there is no copy: %s)", in.Source.Topic, in.loss.what, why); !slices.Contains(topics, lack) {
			topics = append(topics, lack)
		}
	}
	if topics == nil {
		return ""
	}
	return fmt.Sprintf("job %s reads %s, and lacks history of %s", c.Job.Name, c.Serving.Plan.Name, strings.Join(topics, "; "))
}
