// Package retired tells which rules of its release a stored job has run by, that this build does not have.
//
// Such a job keeps its cells, and follows today's rules from a cutover on. So it can't run beside a build that still has its rules.
// The package is pure.
package retired

import (
	"slices"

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
func Rules(file []byte, pins []job.Pinned) (found []Rule) {
	if has(pins, plan.FilePin, 1) {
		return nil
	}
	lacking := slices.DeleteFunc(slices.Concat(ofRecords, ofCells), func(r row) bool { return has(pins, r.Pin, r.version) })
	today := slices.Clone(pins)
	for _, r := range lacking {
		today = append(today, job.Pinned{Name: r.Pin, Version: r.version})
	}
	p, err := job.Load("job", file, today)
	if err != nil {
		return nil
	}
	for _, r := range lacking {
		if slices.ContainsFunc(p.Stages, r.concerns) {
			found = append(found, r.Rule)
		}
	}
	return found
}

// row is a Rule with the jobs that have run by it: those without a version of its pin, of which it concerns a stage.
type row struct {
	Rule
	version uint16
	// concerns is asked of today's plan. It holds only where a release that had the version has pinned it.
	concerns func(*plan.Stage) bool
}

func has(pins []job.Pinned, name string, version uint16) bool {
	return slices.ContainsFunc(pins, func(p job.Pinned) bool { return p.Name == name && p.Version >= version })
}
