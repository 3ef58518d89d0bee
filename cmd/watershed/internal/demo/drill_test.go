package demo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
)

// playPlan returns the steps of a plan up to the one that failed, as if each had taken a second.
func playPlan(failed int) (steps []drill.Played, planned int) {
	plan := plan("us-east", "eu-west", time.Minute).Steps
	for i, s := range plan {
		played := drill.Played{Step: s, Began: time.Duration(i) * time.Second, Ended: time.Duration(i+1) * time.Second, Note: "us-east-1"}
		if i == failed {
			played.Err = "it took too long"
			return append(steps, played), len(plan)
		}
		steps = append(steps, played)
	}
	return steps, len(plan)
}

// A step that failed or did not run is reported as not run.
func TestFailedAndSkippedStepsAreReportedAsNotRun(t *testing.T) {
	d, failed := newDrill(playPlan(-1))
	if len(failed) > 0 || strings.Contains(fmt.Sprint(d.lines()), "not") || d.Cut != 2000 {
		t.Errorf("%+v, %v", d, failed)
	}
	d, failed = newDrill(playPlan(4)) // the restart of the node that was killed
	lines := fmt.Sprint(d.lines())
	if len(failed) != 2 || !strings.Contains(failed[0], "it took too long") || !strings.Contains(failed[1], "did not run") ||
		!strings.Contains(lines, "[ownership flipped to eu-west") || !strings.Contains(lines, "ready again not seen") ||
		!strings.Contains(lines, "[regions cut did not run]") || !strings.Contains(lines, "[owner region killed did not run]") {
		t.Errorf("%s, %q", lines, failed)
	}
}

func TestWrappedTextIsIndentedAndFitsEightyColumns(t *testing.T) {
	text := strings.Repeat("four ", 40)
	for i, line := range strings.Split(wrap(text, 10), "\n") {
		if width := len(line); i == 0 && width > 70 || i > 0 && (width > 80 || !strings.HasPrefix(line, "          four")) {
			t.Errorf("line %d: %q", i, line)
		}
	}
}

func TestEveryConditionOfThePlanIsSpelledOut(t *testing.T) {
	steps, _ := playPlan(-1)
	var faults faultState
	for _, s := range steps {
		faults.step(s, false)
		if short := s.Step.String(); s.Until != "" && (faults.explain(short) == short || faults.status() == short) {
			t.Errorf("%q is not explained", short)
		}
	}
}
