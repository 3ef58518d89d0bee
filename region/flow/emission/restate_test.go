package emission

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// regionCopy is one region's copy of an upsert topic with one partition, and the shard that writes it. Both copies call themselves
// region a, and the other one b.
type regionCopy struct {
	*upsertTopic
	other    *regionCopy
	silent   bool
	inFlight []func() // records that have yet to be replicated to it
	received int      // keys, from the other region
}

// newCopies runs a job that has a row for each key whose sum is positive.
func newCopies(t *testing.T) (us, eu *regionCopy) {
	us, eu = &regionCopy{}, &regionCopy{}
	us.other, eu.other = eu, us
	for _, c := range []*regionCopy{us, eu} {
		c.upsertTopic = newUpsertTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`, upsertSink+", early: true")
		c.sinks = c
		c.elect()
		c.add(1, 1)
		c.want("at first", "1")
	}
	return us, eu
}

func (c *regionCopy) elect() {
	c.upsertTopic.elect()
	c.runner.restating.since = time.Unix(1, 0)
	c.runner.e.c.Others = c
	c.runner.e.c.AwaitRegion = func(context.Context, string, crdt.RegionID) error {
		for _, apply := range c.other.inFlight {
			apply()
		}
		c.other.inFlight = nil
		return nil
	}
}

// add adds values to a key's sum, all before the next batch.
func (c *regionCopy) add(key int, values ...int) {
	for _, v := range values {
		c.put("a", 10, 0, key, v)
	}
}

func (c *regionCopy) end() int64 { return int64(len(c.earlier)) }

// welcome says that a group has read the other copy up to an offset, and continues at the end of this one.
func (c *regionCopy) welcome(from int64) {
	x := outbox.Restatement{Region: "b", Topic: "out", Theirs: []int64{from}, Ours: []int64{c.end()}}
	c.must(&outbox.Repair{Generation: c.id, Step: outbox.RepairRestate, Restatement: x})
}

func (c *regionCopy) Read(context.Context, emit.Spec) (emit.Target, error) { return c, c.down }

func (c *regionCopy) ScanTail(_ context.Context, from []int64, see func(*emit.Held) error) (err error) {
	for offset, row := range slices.Concat(c.earlier, c.committed) {
		if from == nil || int64(offset) >= from[0] {
			err = errors.Join(err, see(&emit.Held{Row: row}))
		}
	}
	return err
}

func (c *regionCopy) Silent(time.Duration) []crdt.RegionID {
	if c.other.silent {
		return []crdt.RegionID{"b"}
	}
	return nil
}

func (c *regionCopy) Held(ctx context.Context, _ crdt.RegionID, q shard.SinkRead, see func([]byte) error) error {
	return c.other.runner.e.Held(ctx, q, func(e *repair.Entry) error {
		c.received++
		return see(e.Append(nil))
	})
}

func (c *regionCopy) wantPending(n int) {
	c.t.Helper()
	if got := c.generation().Outbox.Restatements; len(got) != n {
		c.t.Errorf("pending are %+v, want %d", got, n)
	}
}

func TestAMovedGroupGetsTheKeysThatOnlyItsOldTopicCorrects(t *testing.T) {
	us, eu := newCopies(t)
	us.add(1, 4)
	us.add(2, 7)
	us.want("before the move", "5 corrected", "7")
	left := us.end()
	us.add(1, -4)
	us.add(2, -7)
	us.add(3, 9)
	us.want("after the move", "1 corrected", "gone corrected", "9")

	eu.add(1, 4, -4)
	eu.add(2, 7, -7)
	eu.want("of changes that cancel out")
	eu.welcome(left)
	eu.inFlight = []func(){func() { eu.add(3, 9) }}
	eu.want("for the group", "9", "1", "gone")
	eu.wantPending(0)
	if n := lists.Count(eu.earlier, func(row rows.Row) bool { return row.ForMoved }); n != 2 {
		t.Errorf("%d rows are marked as restated, want 2", n)
	}
}

func TestARestatementWaitsForTheOldRegionToCatchUp(t *testing.T) {
	us, eu := newCopies(t)
	us.add(2, 7)
	us.want("before the move", "7")
	us.inFlight = []func(){func() {
		us.add(2, -7)
		us.want("when it has caught up", "gone corrected")
	}}
	eu.add(2, 7, -7)
	eu.welcome(us.end())
	eu.want("for the group", "gone")
}

func TestAnOutageIsFollowedByTheTombstonesThatTheSurvivorLacks(t *testing.T) {
	us, eu := newCopies(t)
	us.add(2, 7)
	us.want("before it fails", "7")
	us.silent = true
	eu.want("during the outage")
	eu.wantPending(1)
	eu.forget()
	eu.elect()

	us.silent = false
	us.add(2, -7)
	us.want("when it is back", "gone corrected")
	eu.add(2, 7, -7)
	eu.want("under a new leader", "gone")
	eu.wantPending(0)
	if eu.received != 2 {
		t.Errorf("%d keys have crossed the link, want the tombstone once in each pass", eu.received)
	}
}

func TestAGroupThatMovesBackAtOnceGetsWhatWasRestatedForItElsewhere(t *testing.T) {
	us, eu := newCopies(t)
	us.add(2, 7)
	us.want("before the move", "7")
	eu.welcome(us.end())
	us.add(2, -7)
	us.want("while the group is away", "gone corrected")
	us.welcome(eu.end())
	us.want("before the other region has restated")
	us.wantPending(1)

	eu.add(2, 7, -7)
	eu.want("too late for the group", "gone")
	us.elect()
	us.want("after that", "gone")
	us.wantPending(0)
}

func TestARestatementThatCannotReadIsReportedAndDelaysNoRow(t *testing.T) {
	us, eu := newCopies(t)
	us.down = emit.ErrUnreadable
	eu.welcome(us.end())
	eu.add(2, 7)
	eu.want("meanwhile", "7")
	report := eu.runner.describeRepair(eu.generation())
	if report.State != Waiting || !slices.Contains(report.Causes, movedConsumers) || !strings.Contains(report.Detail, us.down.Error()) {
		t.Errorf("the report is %+v", report)
	}
}

func TestARestatementEndsWithItsRegionOrTopic(t *testing.T) {
	_, eu := newCopies(t)
	for _, x := range []outbox.Restatement{{Region: "removed", Topic: "out"}, {Region: "b", Topic: "removed"}} {
		eu.must(&outbox.Repair{Generation: eu.id, Step: outbox.RepairRestate, Restatement: x})
	}
	eu.want("of those")
	eu.wantPending(0)
}

func TestAMovedGroupDoesNotWaitForThePassOfAnOutage(t *testing.T) {
	us, eu := newCopies(t)
	eu.runner.e.beside = func(context.Context, func(context.Context)) func() { return func() {} } // no pass ends
	eu.must(&outbox.Repair{Generation: eu.id, Step: outbox.RepairRestate, Restatement: outbox.Restatement{Region: "b", Topic: "out", Outage: true}})
	eu.want("during the outage's pass")
	eu.welcome(us.end())
	eu.want("after the move")
	if x := eu.runner.pass.restating(); x == nil || x.Outage {
		t.Errorf("the pass is for %+v, want the move", x)
	}
}
