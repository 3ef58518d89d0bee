package job_test

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAStoredJobKeepsItsWatermarks(t *testing.T) {
	file := func(options string) []byte {
		return []byte(`name: j
stages:
  minutes:
    sources: [{topic: t, format: json, time: $timestamp, key: [k], aggregates: {n: count()}` + options + `}]
    window: {tumbling: 1m}
sources: [{stage: minutes, key: [k], aggregates: {most: max(n)}}]
window: {tumbling: 1h}
retention: 7d`)
	}
	written, err := job.Parse("j", file(", max_future: 1h, out_of_orderness: 0s"))
	if err != nil {
		t.Fatal(err)
	}
	stored, err := job.ParsePinned("j", file(""), slices.DeleteFunc(written.Builtins(), func(p job.Pinned) bool { return p.Name == plan.FilePin }))
	if err != nil {
		t.Fatal(err)
	}
	current, err := job.Parse("j", file(""))
	if err != nil {
		t.Fatal(err)
	}
	if changed, _ := stored.Plan().Diff(written.Plan()); changed != nil {
		t.Errorf("the stored job has changed in %q", changed)
	}
	if first := current.Plan().Stages[0]; !first.Inputs[0].CapsWatermark || first.Cells().Lateness == 0 {
		t.Errorf("a new job has the lateness %d, and caps its watermark: %t", first.Cells().Lateness, first.Inputs[0].CapsWatermark)
	}
}
