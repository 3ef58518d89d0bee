package backfill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// MissingRows says what the tables of a job lack if it reads them from their topics, or returns "". It needs no Serving generation.
func (c Change) MissingRows() string {
	var lost []string
	for _, in := range c.Job.UserSources() {
		if what := c.lostChanges(&in); what != "" && !slices.Contains(lost, what) {
			lost = append(lost, what)
		}
	}
	if lost == nil {
		return ""
	}
	return fmt.Sprintf("job %s lacks history of its tables, and so every row that was not written again since: %s", c.Job.Name, strings.Join(lost, "; "))
}

// lostChanges says which changes of a table its topic no longer has, or returns "".
func (c Change) lostChanges(in *plan.Input) string {
	start, trimmed := lists.Find(c.Starts, func(start LogStart) bool {
		return start.Log.Topic == in.Topic || (start.Log.Topic == in.CopyOf && !c.copiedWhole(start, in.Topic))
	})
	if in.OfCapture() { // the capture takes a snapshot for a new job
		return ""
	}
	if !trimmed || !in.Halts || in.Tallies || in.Startup != (plan.Startup{}) {
		return ""
	}
	return fmt.Sprintf("Kafka has deleted the records of %s before offset %d", start.Log, start.Offset)
}

// copiedWhole reports whether a pipe has copied a log to a topic from its first record on.
func (c Change) copiedWhole(start LogStart, to string) bool {
	return slices.ContainsFunc(c.State.Generations(), func(g *shard.Generation) bool {
		return g.Plan.Needs().Verbatim && g.Plan.Forwards() == to && slices.ContainsFunc(g.SourceStates(start.Log.Region), func(at shard.SourceState) bool {
			return catalog.LogOf(at.Source) == start.Log && at.First != nil && at.First.Offset == 0
		})
	})
}

// rejectTrimmedTable rejects an input that would be replayed, if it is a table whose topic has lost records.
func (c Change) rejectTrimmedTable(in *Input) {
	if what := c.lostChanges(in.Source); in.Way == Replay && what != "" {
		in.Way, in.loss.sufficiency, in.loss.what = Reject, TooLittle, what
	}
}
