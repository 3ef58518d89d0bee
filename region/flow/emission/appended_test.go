package emission

import (
	"context"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// onceTopic makes the sink of a deliveryBench a topic that can be read back.
type onceTopic struct {
	*deliveryBench
	earlier []rows.Row // that the bench has taken
	reads   int
	down    error
}

func newOnceTopic(t *testing.T, body string, lacks ...string) *onceTopic {
	o := &onceTopic{deliveryBench: newDeliveryBench(t, body, onceSink, lacks...)}
	o.sinks = o
	o.elect()
	return o
}

func (o *onceTopic) elect() {
	o.deliveryBench.elect()
	o.runner.e.beside = func(ctx context.Context, run func(context.Context)) func() {
		run(ctx)
		return func() {}
	}
}

func (o *onceTopic) Read(context.Context, emit.Spec) (emit.Target, error) { return o, o.down }
func (o *onceTopic) History() bool                                        { return true }
func (o *onceTopic) Close()                                               {}

func (o *onceTopic) Scan(_ context.Context, _ int64, see func(*emit.Held) error) error {
	o.reads++
	for _, row := range append(o.earlier, o.committed...) {
		if row.Change != rows.Added || row.Hidden {
			continue
		}
		if err := see(&emit.Held{Row: row, Sum: uint64(row.Values[0].Int())}); err != nil {
			return err
		}
	}
	return nil
}

func (o *onceTopic) Expect(_ context.Context, list []rows.Row) (expected []emit.Expected, err error) {
	for _, row := range list {
		expected = append(expected, emit.Expected{Sum: uint64(row.Values[0].Int()), Kept: true})
	}
	return expected, nil
}

// work lets the runner step until it rests or fails.
func (o *onceTopic) work() error {
	for r := o.runner; ; {
		fed := o.feed(o.id)
		r.hurry()
		st, g := o.State(), o.generation()
		a := r.observe(st, g).decide()
		if a.verb == wait && !fed {
			return nil
		}
		a.pause = 0
		if err := r.step(o.t.Context(), st, g, a); err != nil {
			return err
		}
	}
}

func (o *onceTopic) want(when string, want ...string) {
	o.t.Helper()
	if err := o.work(); err != nil {
		o.t.Fatal(err)
	}
	o.earlier = append(o.earlier, o.committed...)
	o.deliveryBench.want(when, want...)
}

func TestARowThatTheTopicHasIsNotAppendedWhenItArrivesAfterTheRepair(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		lost := newOnceTopic(t, appendOnlyJobs["a select"])
		lost.put("a", 100, 0, 7, 1)
		lost.want("at first", "1")
		lost.put("b", 100, 0, 7, 2)
		lost.want("then", "2")
		if lost.reads != 0 {
			t.Errorf("without a fault the topic is read %d times", lost.reads)
		}

		old := newOnceTopic(t, appendOnlyJobs["a select"])
		old.cursor, old.earlier = lost.cursor, lost.earlier
		old.put("a", 100, 0, 7, 1)
		old.put("a", 5000, 2, 0, 0) // it now has as many records as the cursor tells of, and closes the slice
		old.setIdle("b")
		old.want("from old disks")
		if pending := old.generation().Outbox.PendingRepair; pending.Lacks() {
			t.Fatalf("the repair has not ended: %+v", pending)
		}
		if newLeader {
			old.elect()
		}
		old.put("b", 100, 0, 7, 2)
		old.put("b", 101, 0, 7, 3)
		old.want("when the other region is back", "3")
	}
}

func TestARowThatChangesWhileARegionCatchesUpIsACorrection(t *testing.T) {
	begin := func() *onceTopic {
		b := newOnceTopic(t, summing+", window: {tumbling: 100ms}")
		b.put("a", 50, 0, 7, 5)
		b.put("a", 50, 0, 8, 1)
		b.put("a", 500, 2, 0, 0)
		b.setIdle("b")
		return b
	}
	lost, old := begin(), begin()
	lost.want("without the idle region", "5", "1")
	old.cursor, old.earlier = lost.cursor, lost.earlier
	old.put("b", 60, 0, 7, 7)
	old.want("from old disks", "12 corrected")
}

func TestARepairDoesNotLeaveAMissingRowToTheBatchThatCompletesIt(t *testing.T) {
	g := *newOnceTopic(t, appendOnlyJobs["a lookup"]).generation()
	g.Outbox.Full, g.Outbox.Partial, g.Outbox.Release = 1000, 1000, outbox.Release{ByRow: true, Final: 100, Shown: 300}
	for _, once := range []bool{false, true} {
		diff := sinkDiff{g: &g, sink: sinks.Traits{Once: once}}
		entry := diff.entryOf(&rows.Row{End: 1000, Due: 200, Complete: true}, &repair.Rules{})
		if left := entry.Flags&repair.Coming != 0; left == once {
			t.Errorf("each row once: %v; left to a batch: %v", once, left)
		}
	}
}

// The sink has nothing newer than the checkpoint, so the first claim finds nothing to repair.
func TestARestoredRegionAppendsNoRowAgainWhenItRejoinsUnderTheSameEpoch(t *testing.T) {
	for name, lacks := range map[string][]string{"a fixed epoch": nil, "the owner's epoch": {plan.FixedEpochPin}} {
		t.Run(name, func(t *testing.T) {
			b := newOnceTopic(t, appendOnlyJobs["a later window"], lacks...)
			b.put("a", 10, 0, 7, 5)
			b.pass(100)
			b.want("before the checkpoint", "5")
			b.elect()
			b.want("after the restore")

			epoch := b.State().Epoch()
			b.must(&ownedlog.Rejoin{Revision: b.State().Ownership().Revision, As: 4, Incarnation: 4})
			b.change(election.Command{Kind: election.Promise, Epoch: epoch})
			b.put("a", 130, 0, 7, 6)
			b.pass(200)
			b.runner.replay.reached = b.runner.e.now().Add(-feedWithin) // the feeders have had their time
			b.want("as a new member", "6")
		})
	}
}

func TestARowThatVanishesAndExistsAgainIsACorrection(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		b := newOnceTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`)
		b.put("a", 50, 0, 7, 5)
		b.put("a", 500, 2, 0, 0)
		b.setIdle("b")
		b.want("at first", "5")
		for _, key := range []int{7, 8} { // the second row is appended after the topic was read
			b.put("b", 60, 0, key, -5)
			b.want("when it vanishes", "gone corrected")
			if newLeader {
				b.elect()
			}
			b.put("b", 60, 0, key, 5)
			b.want("when it exists again", "5 corrected")
			b.put("b", 60, 0, key+1, 5)
			b.want("of another row", "5")
		}
	}
}

func TestRowsWaitAndSaySoWhileATopicThatMayHaveThemCannotBeRead(t *testing.T) {
	b := newOnceTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`)
	b.put("a", 50, 0, 7, 5)
	b.put("a", 500, 2, 0, 0)
	b.setIdle("b")
	b.want("at first", "5")
	b.put("b", 60, 0, 7, -5)
	b.want("when it vanishes", "gone corrected")
	b.down = errGone
	b.put("b", 60, 0, 8, 1)
	if err := b.work(); !errors.Is(err, errReadingTopic) || len(b.committed) > 0 || len(b.runner.e.Waits()) != 1 {
		t.Fatalf("the sink has got %d rows, and the runner says %v, %v", len(b.committed), err, b.runner.e.Waits())
	}
	b.down = nil
	b.want("when it can be read", "1")
}

func TestARecreatedTopicGetsItsOldRowsBeforeNewOnes(t *testing.T) {
	for _, body := range []string{appendOnlyJobs["a select"], summing + ", window: {tumbling: 100ms}"} {
		b := newOnceTopic(t, body)
		b.put("a", 50, 0, 7, 1)
		b.put("a", 5000, 2, 0, 0)
		b.setIdle("b")
		b.want("at first", "1")

		behind := b.runner.cursor
		behind.N = 0
		b.cursor, b.earlier = behind.String(), nil
		b.elect()
		b.put("a", 9000, 0, 7, 2)
		b.put("a", 15000, 2, 0, 0)
		if err := b.work(); err != nil {
			t.Fatal(err)
		}
		if got := b.committed; len(got) != 2 || got[0].End >= got[1].End {
			t.Errorf("%s: the topic has %+v, want the old row and then the new one", body, got)
		}
	}
}
