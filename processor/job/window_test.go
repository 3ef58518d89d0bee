package job

import (
	"slices"
	"strings"
	"testing"
)

// A build that does not know a window must not run its job, so such windows pin a version; those that it knows don't.
func TestWindowsArePinned(t *testing.T) {
	pin := Pinned{"window", 1}
	without := slices.DeleteFunc(Announced(), func(p Pinned) bool { return p == pin })
	for window, pinned := range map[string]bool{
		"{tumbling: 1d}": false, "{tumbling: 1d, zone: UTC, offset: 0s}": false, "{hopping: 1000s, every: 1s}": false,
		"{hopping: 1001s, every: 1s}": true, "{hopping: 1m, every: 7s}": true, "{cumulative: 1d, every: 1m}": true,
		"{tumbling: 1d, offset: 1h}": true, "{tumbling: 1d, zone: Asia/Tokyo}": true,
	} {
		j := rowsJob(t, window, "")
		if slices.Contains(j.Builtins(), pin) != pinned || slices.Contains(j.Builtins(), Pinned{"zones", 1}) != strings.Contains(window, "Tokyo") {
			t.Errorf("%s pins %v", window, j.Builtins())
		}
		if _, err := ParsePinned("job.yaml", j.File, without); (err != nil) != pinned {
			t.Errorf("%s where the version is not pinned: %v", window, err)
		}
		if again, err := ParsePinned("job.yaml", j.File, j.Builtins()); err != nil || again.Meaning() != j.Meaning() {
			t.Errorf("%s with its own pins: %v", window, err)
		}
	}
}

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

func TestWindowsOfMonthsArePinnedAndFitEveryMonth(t *testing.T) {
	j := rowsJob(t, "{cumulative: 1mo, every: 1h, offset: 6h, zone: Asia/Tokyo}", "")
	if _, err := ParsePinned("job.yaml", j.File, BuiltinsAt(7)); err == nil || !slices.Contains(j.Builtins(), Pinned{"months", 1}) {
		t.Errorf("the job pins %v, and format 7 says %v", j.Builtins(), err)
	}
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
		if _, err := Parse("job.yaml", []byte(strings.Replace(good, "{tumbling: 1mo}", window, 1))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", window, err)
		}
	}
}

func TestEmittingSessionsAndGlobalWindowsPinsAVersionOrWarns(t *testing.T) {
	const sinks = "emit: {from: owner, sinks: [{kafka: {topic: out}}]}"
	for _, c := range []struct{ window, rest, pin, warning string }{
		{"{session: 1m}", "", "", ""},
		{"{session: 1m}", sinks, "sink.session", ""},
		{"{global: true}", "", "", ""},
		{"{global: true}", "side_outputs: {filtered: {topic: rest}}", "sink.filtered", ""},
		{"{global: true}", sinks, "sink.global", ""},
		{"{global: true, every: 1s}", sinks, "sink.global", ""},
		{"{global: true, count: 5}", sinks, "sink.global", ""},
		{"{global: true, count: 5}", "", "sink.global", "the job has no emit.sinks"},
	} {
		j, pin := rowsJob(t, c.window, c.rest), ""
		for _, p := range j.SinkPins() {
			pin += p.Name
		}
		warnings := strings.Join(j.Warnings(), "")
		if pin != c.pin || !strings.Contains(warnings, c.warning) || (warnings == "") != (c.warning == "") {
			t.Errorf("%s %s pins %q and warns %q", c.window, c.rest, pin, warnings)
		}
	}
	meaning, inPlace := rowsJob(t, "{global: true}", "").Diff(rowsJob(t, "{global: true, count: 5}", ""))
	if len(meaning) > 0 || !slices.Equal(inPlace, []string{"window.count"}) {
		t.Errorf("a trigger changes %q, and in place %q", meaning, inPlace)
	}
}

func rowsJob(t testing.TB, window, rest string) *Job {
	return mustParse(t, `name: rows
sources:
  - topic: t
    format: json
    time: {field: ts, unit: ms}
    key: [who]
    aggregates: {n: count(), total: sum(v)}
window: `+window+"\n"+rest)
}
