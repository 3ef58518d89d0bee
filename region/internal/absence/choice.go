package absence

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Advised is the choice that messages recommend.
const Advised = "partial=400ms"

// ParseDefaults reads "wait" or "partial=DURATION".
func ParseDefaults(text string) (registry.Defaults, error) {
	if text == "wait" {
		return registry.Defaults{}, nil
	}
	after, ok := strings.CutPrefix(text, "partial=")
	ms, err := strict.ParseDuration(after)
	if !ok || err != nil || ms < 0 {
		return registry.Defaults{}, fmt.Errorf("the setting `unreachable` has the invalid value %q; expected `wait`, or `partial=` followed by a duration, such as %s", strict.Shorten(text), Advised)
	}
	return registry.Defaults{Partial: true, PartialAfter: ms}, nil
}

// DefaultsText is the inverse of ParseDefaults.
func DefaultsText(d registry.Defaults) string {
	if !d.Partial {
		return "wait"
	}
	return "partial=" + millis(d.PartialAfter).String()
}

func millis(ms int64) time.Duration {
	return time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

// Timed reports whether a job's results wait for a watermark. Those of a pipe, or of global windows that hold no rows back, do not.
func Timed(j *plan.Plan) bool { return j.WaitsForTime() }

// followsSources reports whether a job has any use for a partial watermark.
func followsSources(j *plan.Plan) bool { return Timed(j) || j.TTL > 0 }

// Folds reports whether a job is a fold. It can't correct a row, so nothing but its own file lets it go on without a source.
func Folds(j *plan.Plan) bool { return j.Needs().Owner }

// Unchosen reports whether a job has a choice to make, and its file makes none.
func Unchosen(j *plan.Plan) bool { return Timed(j) && !j.Emit.Partial && !j.Emit.Waits }

// ChoiceOf returns what holds for a job.
func ChoiceOf(j *plan.Plan, d registry.Defaults) registry.Defaults {
	if followsSources(j) && !j.Emit.Partial && !j.Emit.Waits && !Folds(j) {
		return d
	}
	return registry.Defaults{Partial: j.Emit.Partial, PartialAfter: j.Emit.PartialAfter}
}
