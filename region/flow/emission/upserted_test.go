package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// upsertTopic is a deliveryBench whose topic shows the last record of each key when it is read back.
type upsertTopic struct {
	*onceTopic
	stamp   int64 // of the rows that are written now
	stamped int64 // of the topic's records
}

func newUpsertTopic(t *testing.T, body, sink string) *upsertTopic {
	u := &upsertTopic{onceTopic: &onceTopic{deliveryBench: newDeliveryBench(t, body, sink)}}
	u.sinks = u
	u.elect()
	return u
}

// restart loses the views of all replicas.
func (u *upsertTopic) restart() {
	u.forget()
	u.elect()
}

func (u *upsertTopic) Read(context.Context, emit.Spec) (emit.Target, error) { return u, u.down }

func (u *upsertTopic) Scan(_ context.Context, _ int64, see func(*emit.Held) error) (err error) {
	u.reads++
	last := map[string]*emit.Held{}
	for _, row := range slices.Concat(u.earlier, u.committed) {
		held := &emit.Held{Row: row, Sum: 1, Timestamp: u.stamped}
		if !row.Hidden {
			held.Sum = uint64(row.Values[0].Int())
		}
		last[rowName(&row)] = held
	}
	for _, held := range last {
		err = errors.Join(err, see(held))
	}
	return err
}

func (u *upsertTopic) Expect(ctx context.Context, list []rows.Row) ([]emit.Expected, error) {
	expected, err := u.onceTopic.Expect(ctx, list)
	for i := range expected {
		expected[i].Timestamp = u.stamp
	}
	return expected, err
}

const greatest = `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: max(v)}}]`

func TestAnUpsertSinkGetsNoUnchangedRowAfterARestart(t *testing.T) {
	u := newUpsertTopic(t, greatest+`, window: {global: true, every: change}`, upsertSink)
	u.put("a", 100, 0, 7, 5)
	u.put("a", 100, 0, 8, 6)
	u.want("at first", "5", "6")
	u.put("a", 100, 0, 7, 3)
	u.put("a", 100, 0, 8, 9)
	u.put("a", 100, 0, 9, 1)
	u.restart()
	u.want("of the rows that were waiting", "9", "1")
	u.put("a", 100, 0, 8, 2)
	u.put("a", 100, 0, 9, 2)
	u.want("of later changes", "2 corrected")
	if u.reads != 1 || u.runner.upserted.loaded {
		t.Errorf("the topic is read %d times, want once, and the runner keeps %+v", u.reads, u.runner.upserted)
	}

	u.put("a", 100, 0, 7, 3)
	u.stamp++
	u.restart()
	u.want("when only the column in the record's timestamp has changed", "5")
}

func TestARepairRewritesAnUpsertWhoseTimestampColumnDiffers(t *testing.T) {
	for stamp, want := range map[int64][]string{1: nil, 2: {"5"}, 0: nil} { // 0 stands for a null
		u := newUpsertTopic(t, greatest+`, window: {global: true, every: change}`, upsertSink)
		u.put("a", 100, 0, 7, 5)
		u.want("at first", "5")
		u.stamped, u.stamp = 1, stamp
		if err := u.runner.askRepair(t.Context(), u.State(), outbox.Requested); err != nil {
			t.Fatal(err)
		}
		u.want(fmt.Sprint("of a row with the timestamp ", stamp), want...)
	}
}

func TestAnUpsertTopicIsNotReadForEachBatchWhileViewsKeepGettingLost(t *testing.T) {
	u := newUpsertTopic(t, greatest+`, window: {global: true, every: change}`, upsertSink)
	u.put("a", 100, 0, 7, 5)
	u.want("at first", "5")
	for _, next := range []int{6, 7, 8} {
		u.put("a", 100, 0, 7, next)
		u.forget()
		u.want("without a view", fmt.Sprint(next))
	}
	if u.reads != 1 {
		t.Errorf("the topic is read %d times, want once", u.reads)
	}
}

func TestAPartialUpsertIsCompletedAfterARestart(t *testing.T) {
	u := newUpsertTopic(t, greatest+", window: {tumbling: 100ms}", upsertSink+", early: true")
	u.put("a", 10, 0, 7, 5)
	u.want("of an open window", "5")
	u.put("a", 20, 0, 7, 3)
	u.pass(100)
	u.restart()
	u.want("at the end of the window", "5")
}

func TestAnUpsertSinkGetsATombstoneOnceAfterARestart(t *testing.T) {
	u := newUpsertTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`, upsertSink+", early: true")
	u.put("a", 10, 0, 7, 5)
	u.want("at first", "5")
	for _, want := range [][]string{{"gone"}, nil} {
		u.put("a", 20, 0, 7, -5)
		u.restart()
		u.want("of a row that is gone", want...)
	}
}

func TestUpsertsGoOnIfTheirTopicCannotBeRead(t *testing.T) {
	for down, failures := range map[error]int{emit.ErrUnreadable: 0, errGone: maxTries} {
		u := newUpsertTopic(t, greatest+`, window: {global: true, every: change}`, upsertSink)
		u.put("a", 100, 0, 7, 5)
		u.want("at first", "5")
		u.put("a", 100, 0, 7, 6)
		u.restart()
		u.down = down
		for range failures {
			if err := u.work(); !errors.Is(err, errReadingTopic) || len(u.runner.e.Waits()) != 1 {
				t.Fatalf("the runner says %v, %v", err, u.runner.e.Waits())
			}
		}
		u.want(fmt.Sprint("after ", down), "6")
	}
}

// Leaders die before and after their commits, and replicas lose their views.
func TestNoUpsertRepeatsThroughSimulatedFaults(t *testing.T) {
	const least = `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: min(v)}}]` // which later records leave as it is
	for name, body := range map[string]string{
		"global":   least + ", window: {global: true, every: change}",
		"windows":  least + ", window: {hopping: 40ms, every: 20ms}",
		"sessions": least + ", window: {session: 10ms}",
		"stages":   `stages: {s: {` + summing + `, window: {tumbling: 20ms}}}, sources: [{stage: s, aggregates: {n: min(n)}}], window: {tumbling: 60ms}`,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Rounds(*simSeeds) {
				u := newUpsertTopic(t, body, upsertSink+", early: true")
				u.play(day{seed: seed, idles: seed%2 == 1, restarts: true}, func() { u.checkUpserts(seed) })
				last := map[string]rows.Row{}
				for _, row := range u.committed {
					before, ok := last[rowName(&row)]
					same := ok && row.Hidden == before.Hidden && (row.Hidden || row.Values[0].Int() == before.Values[0].Int())
					if same && (row.Hidden || before.Complete || !row.Complete) {
						t.Fatalf("seed %d: %+v follows %+v", seed, row, before)
					}
					last[rowName(&row)] = row
				}
			}
		})
	}
}
