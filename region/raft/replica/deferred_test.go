package replica

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const totalFile = `name: total
sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: {k: k}, aggregates: {n: count()}}]
window: {global: true, every: change}
emit: {from: every-region, sinks: [{kafka: {topic: out, form: upsert}}]}
`

// sinkBench is a replica with a job whose sink has an open batch.
type sinkBench struct {
	*Replica
	t      *testing.T
	id     crdt.GenerationID
	job    *plan.Plan
	source crdt.Source
	point  crdt.Point
}

func newSinkBench(t *testing.T) *sinkBench {
	j, err := job.LoadJob("job.yaml", []byte(totalFile))
	if err != nil {
		t.Fatal(err)
	}
	b := &sinkBench{Replica: alone(t, t.TempDir()), t: t, id: crdt.GenerationID{15: 1}, job: j, source: crdt.Source{Region: "a", Topic: "events"}}
	b.point = crdt.FirstPoint(b.source, 0)
	b.must(&shard.AddGeneration{ID: b.id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	b.must(&shard.AddSources{Generation: b.id, Origin: "a", Sources: []crdt.SourcePoint{{Source: b.source, Point: b.point}}})
	b.must(b.record())
	b.must(&outbox.Batch{Generation: b.id, N: b.outlet().Outbox.Last + 1, To: outbox.GlobalEnd})
	b.must(b.done())
	b.must(b.record())
	b.must(&outbox.Batch{Generation: b.id, N: b.outlet().Outbox.Last + 1, To: outbox.GlobalEnd})
	return b
}

func (b *sinkBench) must(c shard.Command) {
	b.t.Helper()
	if res := propose(b.t, b.Replica, c); res.Code != shard.Applied {
		b.t.Fatalf("%T: %+v", c, res)
	}
}

func (b *sinkBench) outlet() *shard.OutletView {
	return b.State().Generation(b.id).For(sinks.KafkaKind)
}

func (b *sinkBench) done() *outbox.Done {
	o := b.outlet().Outbox
	return &outbox.Done{Generation: b.id, N: o.Last, Index: o.Open.Index, All: true, Eager: true}
}

// record returns the Advance for the next record.
func (b *sinkBench) record() *shard.Advance {
	const at = 100
	from, stage := b.point, b.job.Last()
	b.point = from.After(from.Offset, new(crdt.Hasher).Record(from.Offset, at, nil, nil, nil), at, crdt.Counted)
	cell := crdt.NewCell(stage.Schema())
	cell.Touch(at)
	cell.Add(0, crdt.Null(), crdt.Order{Time: at})
	slotTime, _, _ := stage.Window.Place(at, crdt.MinTime, 0)
	return &shard.Advance{Advance: crdt.Advance{
		Generation: b.id, Origin: "a", Ranges: []crdt.Range{{Source: b.source, From: from.Mark(), To: b.point}},
		Deltas: []crdt.Delta{{Slot: crdt.Slot{Time: slotTime, Key: crdt.Text("k").AppendKey(nil)}, Cell: cell.AppendTo(nil)}},
	}}
}

func TestADeferredCommandFollowsTheNextInputHoweverThatComes(t *testing.T) {
	b := newSinkBench(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, way := range []string{"in a batch", "alone", "beforehand"} {
		g, done, input := b.outlet(), b.done(), b.record()
		if way == "beforehand" {
			b.must(input)
		}
		closed := make(chan error, 1)
		go func() {
			_, err := b.ProposeDeferred(ctx, done, g, time.Hour)
			closed <- err
		}()
		for len(closed) == 0 && len(b.deferrals.behind(input, b.State())) == 0 {
			runtime.Gosched()
		}
		switch way {
		case "in a batch":
			b.must(input)
		case "alone":
			if _, err := b.Submit(ctx, input, shard.Encode(input))(ctx); err != nil {
				t.Fatal(err)
			}
		}
		err := <-closed
		if o := b.outlet().Outbox; err != nil || o.Open == nil || o.Last != done.N+1 || o.MarkedSincePlan() {
			t.Fatalf("%s: the next batch does not have the input: %v, %+v", way, err, o)
		}
	}
}

func TestADeferredCommandGoesAloneIfNoInputComes(t *testing.T) {
	b := newSinkBench(t)
	res, err := b.ProposeDeferred(t.Context(), b.done(), b.outlet(), time.Millisecond)
	if o := b.outlet().Outbox; err != nil || res.Code != shard.Applied || o.Open != nil {
		t.Errorf("%+v, %v leaves %+v", res, err, o)
	}
}
