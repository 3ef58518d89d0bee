package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Suspects lists the records that workers have proved to end their processors, as cases to open.
func (c *Coordinator) Suspects() (list []catalog.Verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for t, s := range c.mu.reported {
		if s.Suspect != nil && *s.Suspect >= 0 {
			reason := strings.ToValidUTF8(s.Waits[:min(len(s.Waits), catalog.MaxVerdictReason)], "")
			if g := c.o.Shards.State(0).Generation(t.Generation); g == nil || g.Regional() { // every region gets the verdict
				reason = "the debug log of node " + s.Worker + " says why"
			}
			list = append(list, catalog.Verdict{Generation: t.Generation, Source: t.Source, Offset: *s.Suspect, Finding: catalog.Open, Reason: reason})
		}
	}
	slices.SortFunc(list, catalog.CompareVerdicts)
	return list
}

// Undecided replaces the warnings about records that end their processors and are not decided.
func (c *Coordinator) Undecided(warnings map[crdt.GenerationID][]string) {
	c.warnings.mu.Lock()
	c.warnings.undecided = warnings
	c.warnings.mu.Unlock()
	for id, list := range warnings {
		for _, w := range list {
			c.warnings.warn(id, "a record that ends its processor is not decided", "why", phrases.ForLog(c.o.Logger, w))
		}
	}
}

// verdictWarnings says which sources wait at a record that can't be passed over.
func (c *Coordinator) verdictWarnings(id crdt.GenerationID) (out []string) {
	for _, v := range c.catalog().VerdictsOf(id) {
		if waits := c.Status(Task{id, v.Source}).Suspect; v.Finding == catalog.Dismissed && waits != nil && *waits == v.Offset {
			out = append(out, fmt.Sprintf("record %s@%d ends its processor here, but has been answered before, so it can't be passed over: "+
				"does this node's processor have less memory or time, or other code?", v.Source, v.Offset))
		}
	}
	return out
}

// PassedOver says how many of a generation's records were skipped, or "" if none was. reason is that of the last one, and may quote it.
func (c *Coordinator) PassedOver(id crdt.GenerationID) (summary, reason string) {
	var last catalog.Verdict
	n := 0
	for _, v := range c.catalog().VerdictsOf(id) {
		if v.Finding != catalog.Passed {
			continue
		}
		if n++; v.Time >= last.Time {
			last = v
		}
	}
	if n == 0 {
		return "", ""
	}
	return fmt.Sprintf("records that end the processor are passed over, and count as invalid: %d so far; the last one is %s@%d", n, last.Source, last.Offset), last.Reason
}
