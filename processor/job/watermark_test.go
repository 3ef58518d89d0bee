package job_test

import (
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAStoredJobKeepsItsFormerDefaultsUntilTheRaise(t *testing.T) {
	const watermark = ", max_future: 1h, out_of_orderness: 0s"
	for name, file := range map[string]func(ofSource, ofFold string) string{
		"windows": func(ofSource, _ string) string {
			return `{name: j, window: {tumbling: 1h}, retention: 7d, sources: [{stage: minutes, key: [k], aggregates: {most: max(n)}}], stages: {minutes:
				{window: {tumbling: 1m}, sources: [{topic: t, format: json, time: $timestamp, key: [k], aggregates: {n: count()}` + ofSource + `}]}}}`
		},
		"fold": func(ofSource, ofFold string) string {
			return `{name: j, sources: [{topic: t, format: json, time: $timestamp, key: [k], takes: {n: int}` + ofSource + `}],
				fold: {call: p.f, version: 1, gives: {n: int}` + ofFold + `}}`
		},
	} {
		former, err := job.LoadJob("j", []byte(file(watermark, ", forget_after: 30d")))
		if err != nil {
			t.Fatal(err)
		}
		current, err := job.LoadJob("j", []byte(file("", "")))
		if err != nil {
			t.Fatal(err)
		}
		for inForce, want := range map[uint32]*plan.Plan{format.Previous: former, format.Newest: current} {
			stored, err := job.LoadIn(inForce, "j", current.File, migratetest.PinsAt(format.Previous))
			if err != nil {
				t.Fatal(err)
			}
			if changed, _ := stored.Diff(want); changed != nil || stored.Rules != inForce {
				t.Errorf("%s, in format %d: the job has the rules of %d, and differs in %q", name, inForce, stored.Rules, changed)
			}
		}
		if former.Meaning() == current.Meaning() {
			t.Errorf("%s: the defaults are the same", name)
		}
	}
}
