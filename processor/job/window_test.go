package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

func TestOffsetAndZoneAreMeaning(t *testing.T) {
	for _, c := range []struct{ a, b, differs string }{
		{"{tumbling: 1d}", "{tumbling: 1d, offset: 0s, zone: UTC}", ""},
		{"{tumbling: 1d, offset: -8h}", "{tumbling: 1d, offset: 16h}", ""},
		{"{tumbling: 1d}", "{tumbling: 1d, offset: 1h}", "window.offset"},
		{"{tumbling: 1d, zone: Europe/London}", "{tumbling: 1d, zone: Europe/Zurich}", "window.zone"},
		{"{tumbling: 1y, offset: -9mo}", "{tumbling: 12mo, offset: 3mo}", ""},
		{"{tumbling: 31d}", "{tumbling: 1mo}", "window.months"},
		{"{hopping: 1d, every: 1h}", "{cumulative: 1d, every: 1h}", "window"},
	} {
		a, b := rowsJob(t, c.a, ""), rowsJob(t, c.b, "")
		if meaning, _ := a.Diff(b); strings.Join(meaning, ",") != c.differs || (a.Meaning() == b.Meaning()) != (c.differs == "") {
			t.Errorf("%s and %s differ in %q", c.a, c.b, meaning)
		}
	}
}

func TestWindowsOfMonthsFitEveryMonth(t *testing.T) {
	good := string(rowsJob(t, "{tumbling: 1mo}", "").File)
	for window, want := range map[string]string{
		"{hopping: 1mo, every: 1d}":     "does not fit every month",
		"{cumulative: 1mo, every: 31d}": "does not fit every month",
		"{cumulative: 1y, every: 5mo}":  "12mo is no multiple of every 5mo",
		"{hopping: 90d, every: 1mo}":    "window.every is 1mo",
		"{session: 1mo}":                "window.session is 1mo",
		"{tumbling: 1mo, offset: 28d}":  "less than 28d",
		"{tumbling: 1mo, offset: -10d}": "less than 28d",
		"{tumbling: 1mo, offset: 1mo}":  "less than 1mo",
	} {
		if _, err := LoadJob("job.yaml", []byte(strings.Replace(good, "{tumbling: 1mo}", window, 1))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", window, err)
		}
	}
}

func TestATriggerChangesInPlaceAndWarnsWithoutASink(t *testing.T) {
	for rest, want := range map[string]string{"emit: {from: owner, sinks: [{kafka: {topic: out}}]}": "", "": "the job has no emit.sinks"} {
		warnings := strings.Join(rowsJob(t, "{global: true, count: 5}", rest).Review.Warnings, "")
		if !strings.Contains(warnings, want) || (warnings == "") != (want == "") {
			t.Errorf("with %q it warns %q", rest, warnings)
		}
	}
	meaning, inPlace := rowsJob(t, "{global: true}", "").Diff(rowsJob(t, "{global: true, count: 5}", ""))
	if len(meaning) > 0 || !slices.Equal(inPlace, []string{"window.count"}) {
		t.Errorf("a trigger changes %q, and in place %q", meaning, inPlace)
	}
}

func rowsJob(t testing.TB, window, rest string) *plan.Plan {
	return mustParse(t, `name: rows
sources:
  - topic: t
    format: json
    time: {field: ts, unit: ms}
    key: [who]
    aggregates: {n: count(), total: sum(v)}
window: `+window+"\n"+rest)
}
