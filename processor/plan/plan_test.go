package plan_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	source = "name: a\nsources: [{topic: in, format: json, time: at, key: [k], "
	counts = source + "aggregates: {n: count(), top: max(float(x))}}]\n"
	folds  = source + "takes: {x: text}}]\nfold: {call: p.f, version: 1, gives: {y: int}}\n"
	pipes  = "name: a\nfrom: {topic: in, format: json}\nprocess: {call: p.f, version: 1, takes: {x: text}, gives: {y: int}}\nto: {topic: out}\n"
)

func parse(t *testing.T, file string) *plan.Plan {
	t.Helper()
	j, err := job.LoadEither("job.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestEachBodyTellsItsNeedsAndColumns(t *testing.T) {
	for _, c := range []struct {
		file    string
		needs   plan.Needs
		columns string
	}{
		{counts + "window: {tumbling: 1m}", plan.Needs{Shards: true, Time: true, Order: true, Queries: true}, "[{n int 0} {top float 0}]"},
		{counts + "window: {global: true}\nderive: {big: n > 9}", plan.Needs{Shards: true, Time: true, Queries: true}, "[{n int 0} {top float 0} {big bool 0}]"},
		{counts + "window: {global: true, count: 5}", plan.Needs{Shards: true, Time: true, Prompt: true, Queries: true}, "[{n int 0} {top float 0}]"},
		{folds, plan.Needs{Shards: true, Time: true, Order: true, Prompt: true, Owner: true, Processor: true}, "[{number int 0} {y int 0}]"},
		{pipes, plan.Needs{}, "[]"},
	} {
		j := parse(t, c.file)
		body := j.Last().Body
		if body.Needs() != c.needs || j.Needs() != c.needs || fmt.Sprint(body.Columns()) != c.columns {
			t.Errorf("%s\nneeds %+v and has %v, want %+v and %s", c.file, body.Needs(), body.Columns(), c.needs, c.columns)
		}
		if n := testing.AllocsPerRun(10, func() { j.Needs() }); n > 0 {
			t.Errorf("%s\nNeeds makes %v allocations, and shards ask it for each command", c.file, n)
		}
	}
}

func TestOutputsNameAllThatAJobWrites(t *testing.T) {
	const sinks = "emit: {sinks: [{webhook: {target: w, dead_letters: {topic: dead}}}, {kafka: {topic: rows}}]}\n"
	for file, want := range map[string]string{
		counts + "window: {tumbling: 1m}\n" + sinks + "side_outputs: {late: {topic: old}}": `[emit.sinks: emit.sinks:rows dead_letters:dead side_outputs.late:old] [rows dead old] ""`,
		pipes + "side_outputs: {invalid: {topic: bad}}":                                    `[to:out side_outputs.invalid:bad] [out bad] "out"`,
	} {
		p := parse(t, file)
		outputs := lists.Map(p.Outputs, func(o plan.Output) string { return o.Name() + ":" + o.Topic })
		if got := fmt.Sprintf("%v %v %q", outputs, p.Topics(), p.Forwards()); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestAFoldKeepsEventsAndHasNoAggregates(t *testing.T) {
	j := parse(t, folds)
	if len(j.Last().Aggregation().Aggregates) != 0 || len(j.Fold.Events) != 1 || len(j.Last().Schema().Ops) != 1 {
		t.Fatalf("aggregates %v, events %v, cells %v", j.Last().Aggregation().Aggregates, j.Fold.Events, j.Last().Schema())
	}
	pack := func(x string) (crdt.Value, error) {
		return j.Fold.Events[0].Pack(slices.Repeat([]crdt.Value{crdt.Text(x)}, len(j.Last().Inputs[0].Fields)))
	}
	packed, err := pack("kept")
	row := make([]crdt.Value, 1)
	if err = errors.Join(err, j.Fold.Values(&crdt.Event{Order: crdt.Order{Source: &crdt.Source{}}, Values: packed.Text()}, row)); err != nil || row[0].Text() != "kept" {
		t.Errorf("the event has %v, %v", row, err)
	}
	const tooLong = "sources[0].takes: more than 262144 bytes at character 1"
	if _, err := pack(strings.Repeat("x", 256<<10)); err == nil || err.Error() != tooLong {
		t.Errorf("%v, want %s", err, tooLong)
	}
}
