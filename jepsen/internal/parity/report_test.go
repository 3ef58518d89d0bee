package parity

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

// briefDifferences is how many differences of a seed -brief prints.
const briefDifferences = 3

// report fails the test for each scenario that differs, and ends with a line for each that is not equal.
func report(t *testing.T, scenarios []*scenario.Scenario, want Output, result *Result) {
	var summary strings.Builder
	failed := 0
	for _, s := range scenarios {
		title := fmt.Sprintf("seed %d (%s)", s.Seed, s.Kind)
		if reason, rejected := result.Rejections[s.Seed]; rejected {
			fmt.Fprintf(&summary, "%s is rejected: %s\n", title, reason)
			continue
		}
		if err := result.Failures[s.Seed]; err != nil {
			failed++
			t.Errorf("%s does not start: %v\n%s", title, err, describe(s))
			fmt.Fprintf(&summary, "%s does not start\n", title)
			continue
		}
		lines, counts := differences(s, want, result.Outputs)
		if len(lines) == 0 {
			continue
		}
		if *brief {
			lines = lines[:min(len(lines), briefDifferences)]
		} else {
			lines = append(lines, result.Statuses[s.Seed])
		}
		failed++
		t.Errorf("%s differs from Flink; play it alone with -seeds %d\n%s%s", title, s.Seed, describe(s), strings.Join(lines, "\n"))
		fmt.Fprintf(&summary, "%s differs: %s\n", title, counts)
	}
	rejected := len(result.Rejections)
	t.Logf("%d equal, %d rejected at import, %d failed\n%s", len(scenarios)-rejected-failed, rejected, failed, &summary)
}

// differences returns a line for each difference in any region, and a text that counts them by problem.
func differences(s *scenario.Scenario, want Output, outputs []Output) (lines []string, counts string) {
	problems := map[Problem]int{}
	for region, output := range outputs {
		for _, sink := range s.Sinks {
			for _, difference := range Compare(sink, want[sink.Name], output[sink.Name]) {
				problems[difference.Problem]++
				lines = append(lines, fmt.Sprintf("%s/%s: %s: %s", RegionNames[region], sink.Name, difference.Problem, difference.Detail))
			}
		}
	}
	var parts []string
	for _, problem := range slices.Sorted(maps.Keys(problems)) {
		parts = append(parts, fmt.Sprintf("%d %s", problems[problem], problem))
	}
	return lines, strings.Join(parts, ", ")
}

func describe(s *scenario.Scenario) string {
	if *brief {
		return ""
	}
	return s.String()
}
