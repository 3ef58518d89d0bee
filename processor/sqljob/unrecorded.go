package sqljob

import (
	"math"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// This file finds the version of a job that has not recorded it, because a build without translation.Recorded has translated its SQL or
// reports on it.

// searchVersion returns the version whose translation is a running job. If the text was edited since, that is the one which keeps the job's
// meaning and changes the fewest of its other settings. Among equals the newest wins.
func (r result) searchVersion(running *plan.Plan) (closest version, ok bool) {
	fewest := math.MaxInt
	for _, v := range versionsOf(r.text) {
		f, err := r.open(v)
		if err != nil {
			continue
		}
		if sourcemap.Same(f.Text, running.File) {
			return v, true
		}
		p, err := f.Plan()
		if err != nil || p.Meaning() != running.Meaning() {
			continue
		}
		if _, changes := p.Diff(running); len(changes) < fewest {
			closest = v
			fewest = len(changes)
		}
	}
	return closest, fewest < math.MaxInt
}
