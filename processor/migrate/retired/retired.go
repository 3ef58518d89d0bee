// Package retired tells which rules of its release a stored job has run by, that this build does not have.
//
// Such a job keeps its cells, and follows today's rules from a cutover on. So it can't run beside a build that still has its rules.
// The package is pure.
package retired

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Rule is a retired rule.
type Rule struct {
	// Pin names the version that the job lacks.
	Pin string
	// Refeeds says that the rule affects what is made of cells. Later stages must be fed again, and sinks repaired.
	Refeeds bool
	// Wrong says what the rows from before the cutover may have wrong. It is empty if the job has reported each such record, or was only slower.
	Wrong string
}

// Rules returns those that can have changed the results of a stored job. It returns none for a file that job.Load refuses.
func Rules(file []byte, pins []job.Pinned) []Rule {
	if job.HasPin(pins, plan.FilePin) {
		return nil
	}
	p, err := job.Load("job", file, pins)
	if err != nil {
		return nil
	}
	return among(p, ofRecords, ofCells)
}

// among returns the rules of some tables that concern a loaded job.
func among(p *plan.Plan, tables ...[]row) (found []Rule) {
	pins := p.Review.Pins
	for _, r := range slices.Concat(tables...) {
		if pins[plan.FilePin] == 0 && pins[r.Pin] < r.version && slices.ContainsFunc(p.Stages, r.concerns) {
			found = append(found, r.Rule)
		}
	}
	return found
}

// AffectCells reports whether a job's cells may differ from those that a new generation with its file makes of the same records. That
// leaves out the records which were too large, and those which a peak filter would have dropped.
func AffectCells(p *plan.Plan) bool {
	affects := func(r Rule) bool { return r.Pin != "large_rows" && r.Pin != "peak_records" }
	return slices.ContainsFunc(among(p, ofRecords), affects) || keptState(p) != nil
}

// Warnings returns one that says what a job of an earlier release may have wrong, and how to correct that. Most jobs have none.
func Warnings(p *plan.Plan) []string {
	var parts []string
	if past := wrongsOf(among(p, ofRecords)); past != "" {
		parts = append(parts, "its rows from before the upgrade may be wrong: "+past)
	}
	if lasting := wrongsOf(keptState(p)); lasting != "" {
		parts = append(parts, "it keeps the state of that release, in which "+lasting)
	}
	if p.Tally() != nil && !p.KeepsPositions() {
		parts = append(parts, "it counts transactions as that release did, so it stops at a TRUNCATE, and can lose rows when a connector restarts or a topic is renamed")
	}
	if parts == nil {
		return nil
	}
	how := "To correct that from the records that its topics still have, run `watershed job replay " + p.Name + " --switch --at earliest`"
	if !p.Needs().Shards {
		how = "To write its records again, apply it under a new name"
	}
	return []string{fmt.Sprintf("%s%s, and %s. %s", began, p.Kind(), strings.Join(parts, "; and "), how)}
}

const began = "an earlier release began the "

// IsWarning reports whether one of a job's warnings is from Warnings.
func IsWarning(text string) bool { return strings.HasPrefix(text, began) }

func wrongsOf(rules []Rule) string {
	wrongs := lists.Map(rules, func(r Rule) string { return r.Wrong })
	return strings.Join(lists.Filter(wrongs, func(wrong string) bool { return wrong != "" }), "; ")
}

// row is a Rule with the jobs that have run by it: those without a version of its pin, of which it concerns a stage.
type row struct {
	Rule
	version uint16
	// concerns is asked of today's plan. It holds only where a release that had the version has pinned it.
	concerns func(*plan.Stage) bool
}
