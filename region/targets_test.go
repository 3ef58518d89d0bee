package region

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/flow/emission"
)

// lateSink has a target that the node loads just before the outlet opens.
type lateSink struct {
	frozenSink
	loaded, closed *atomic.Bool
}

func (s lateSink) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	s.loaded.Store(true)
	return s, nil
}

func (s lateSink) Close() { s.closed.Store(true) }

func TestATargetThatIsLoadedWhileAnOutletOpensIsCheckedToo(t *testing.T) {
	t.Parallel()
	sink := lateSink{loaded: new(atomic.Bool), closed: new(atomic.Bool)}
	c := newClustersWith(t, 1, 2, func(o *Options) {
		before := o.Config
		before.Residency.Topics = []string{"orders"}
		after := before
		after.Targets = config.Targets{"files": {{Name: "lake", Settings: map[string]string{"url": "/lake", "region": "us"}}}}
		o.Parts.Sinks = sink
		o.Parts.InForce = func() *config.Config {
			if sink.loaded.Load() {
				return &after
			}
			return &before
		}
	}, "a")[0]
	p, err := job.LoadJob("buyers.yaml", []byte(`name: buyers
scope: region
sources: [{topic: orders, format: json, time: ts, key: [customer], aggregates: {n: count()}}]
window: {tumbling: 1s}
emit: {sinks: [{files: {target: lake}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	id := crdt.GenerationID(c.apply(0, toyJob).Job.Generation) // any that the catalog has
	spec := emit.Spec{Generation: id, Stage: &plan.Stage{Plan: p}, Sinks: p.Emit.Sinks}
	_, err = taggingOpener{c.nodes[0].node}.Open(t.Context(), spec)
	if !errors.Is(err, emission.ErrResidency) || !sink.closed.Load() {
		t.Errorf("got %v, and the outlet is closed: %t", err, sink.closed.Load())
	}
}
