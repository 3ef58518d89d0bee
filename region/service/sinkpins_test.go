package service

import (
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

func TestASinkKeepsItsVersionAndANewOneGetsTheNewest(t *testing.T) {
	parse := func(sink string, pins []job.Pinned) *plan.Plan {
		j, err := job.Load("j", []byte(`{name: j, window: {tumbling: 1m}, emit: {sinks: [`+sink+`]},
  sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`), pins)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	const same, other = "{valkey: {target: cache}}", "{valkey: {target: cache, prefix: other}}"
	old, newest := job.BuiltinsAt(format.Refill), job.BuiltinsAt(format.Repair)
	running, without := parse(same, old), parse("{kafka: {topic: out}}", old)
	serving := registry.Entry{File: running.File, Pinned: job.BuiltinsOf(running)}
	for name, c := range map[string]struct {
		pins []job.Pinned
		want bool
	}{
		"applied again":              {withNewSinks(job.BuiltinsOf(running), newest), false},
		"replayed":                   {withSharedSinks(newest, serving, parse(same, newest)), false},
		"replayed to another prefix": {withSharedSinks(newest, serving, parse(other, newest)), true},
		"added":                      {withNewSinks(job.BuiltinsOf(without), newest), true},
		"added before the upgrade":   {withNewSinks(job.BuiltinsOf(without), old), false},
	} {
		if got := parse(same, c.pins).Emit.Sinks[0].(sinks.ValkeySink).Addressed; got != c.want {
			t.Errorf("%s: the sink has the new names: %t", name, got)
		}
	}
	if needs := parse(same, newest).Review.SinkFormat; needs != format.Refill {
		t.Errorf("the sink needs format %d", needs)
	}
}
