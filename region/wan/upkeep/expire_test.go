package upkeep_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

// expiring is a job of one topic in the regions a and b.
type expiring struct {
	*peertest.World
	t     *testing.T
	job   *peertest.Job
	feeds map[string]*batcher.Batcher
}

func newExpiring(t *testing.T, file string) *expiring {
	return expiringIn(t, newWorld(t, "a", "b"), file)
}

func expiringIn(t *testing.T, w *peertest.World, file string) *expiring {
	x := &expiring{w, t, peertest.NewJob(t, 1, []byte(file)), map[string]*batcher.Batcher{}}
	p, err := job.LoadJob("count", []byte(file))
	x.must(err)
	x.job.Add.Pinned = job.PinsOf(p)
	for _, r := range x.Regions {
		name := string(r.Name)
		r.Must(x.job.Add, x.job.Sources(name, 1))
		source := peertest.Source(name, 0)
		x.feeds[name] = batcher.New(p, x.job.ID, r.Name, 1)
		_, err := x.feeds[name].Add(source, decode.Layout{}, []crdt.Point{crdt.FirstPoint(source, 0)})
		x.must(err)
	}
	return x
}

func (x *expiring) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// write has a region take a record, and reports whether that has expired.
func (x *expiring) write(region, format string, args ...any) bool {
	x.t.Helper()
	r, feed, source := x.Region(region), x.feeds[region], peertest.Source(region, 0)
	feed.Expire(0, x.horizon(region), false)
	reader, err := feed.Reader(source)
	x.must(err)
	const afterAllEvents = 3_600_000
	d, err := reader.Read(&log.Record{Offset: r.Offset(x.job, source), Timestamp: afterAllEvents, Value: fmt.Appendf(nil, format, args...)})
	if x.must(err); d.Outcome != crdt.Counted {
		x.t.Fatalf("%+v", d)
	}
	r.Must(&shard.Advance{Advance: *feed.Flush(0)})
	return d.Expired
}

func (x *expiring) horizon(region string) int64 {
	return x.Region(region).Replica.State().Generation(x.job.ID).Horizon
}

// await waits until regions have exactly some rows, in a number of slots.
func (x *expiring) await(want string, slots int, regions ...string) {
	x.t.Helper()
	for _, region := range regions {
		x.Await(fmt.Sprintf("%s in %d slots of %s", want, slots, region), func() bool {
			snap, err := x.Region(region).Replica.Snapshot()
			x.must(err)
			defer snap.Close()
			var got []string
			x.must(snap.Rows(snap.Generation(x.job.ID).Result(), rows.Everything(), func(r *rows.Row) error {
				got = append(got, fmt.Sprintf("%s=%s", r.KeyValues[0].Text(), r.Values[0].AppendJSON(nil)))
				return nil
			}))
			return strings.Join(got, " ") == want && strings.Count(x.Region(region).Dump(x.job), " = ") == slots
		})
	}
}

func TestAnEventAtTheEndOfItsKeysTTLCountsAlikeInRegionsThatWereCutOff(t *testing.T) {
	t.Parallel()
	x := newExpiring(t, `{name: count, ttl: 12s, window: {global: true},
  sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {n: count()}}]}`)
	const event = `{"k":%q,"ts":%d}`
	x.write("a", event, "ann", 100_000)
	x.write("b", event, "bob", 100_999)
	x.await("ann=1 bob=1", 2, "a", "b")

	x.Between("a", "b", (*peertest.Proxy).Cut)
	x.write("a", event, "cat", 113_000) // by a's own time, ann is gone
	x.write("b", event, "ann", 112_999)
	x.write("b", event, "ann", 101_000)
	x.write("b", event, "ann", 100_999)
	x.write("b", event, "cat", 113_000)
	x.await("ann=1 bob=1 cat=1", 3, "a")
	x.await("ann=4 bob=1 cat=1", 6, "b")

	x.Between("a", "b", (*peertest.Proxy).Heal)
	x.await("ann=2 cat=2", 4, "a", "b")
	if !x.write("b", event, "bob", 100_999) || x.write("b", event, "dan", 101_000) {
		t.Errorf("the horizon %d does not part these events", x.horizon("b"))
	}
	x.await("ann=2 cat=2 dan=1", 5, "a", "b")
	x.AwaitAlike(x.job)
}

func TestEveryRegionCountsARecordWhoseRowsMayBeFrozen(t *testing.T) {
	t.Parallel()
	x := expiringIn(t, peertest.New(t, peertest.Options{}, "a", "b"), `{name: count, ttl: 36s, freeze: 12s, window: {global: true},
  stages: {joined: {join: {type: inner}, window: {global: true}, select: {n: r.n}, sources: [
    {as: l, topic: events, format: json, time: {field: ts, unit: ms}, key: [k]},
    {as: r, topic: others, format: json, time: {field: ts, unit: ms}, key: [k]}]}},
  sources: [{stage: joined, key: [k], aggregates: {best: last(row(n))}}]}`)
	for _, r := range x.Regions {
		r.Must(&shard.Horizon{Generation: x.job.ID, H: 59_999})
	}
	for _, step := range []struct {
		region  string
		time    int64
		expired uint64
	}{{"a", 100_000, 0}, {"b", 100_000, 0}, {"a", 88_000, 0}, {"a", 87_999, 1}, {"b", 70_000, 2}, {"b", 59_999, 3}} {
		x.write(step.region, `{"k":"ann","ts":%d}`, step.time)
		x.AwaitAlike(x.job)
		for _, r := range x.Regions {
			if got := r.Replica.State().Generation(x.job.ID).Expired; got != step.expired {
				t.Errorf("after %+v, %s counts %d", step, r.Name, got)
			}
		}
	}
}

const (
	tableJob = `{name: count, retention: 12s, select: {n: n},
  sources: [{topic: events, format: json, table: true, envelope: debezium, time: {field: $envelope.source.ts_ms, unit: ms}, key: [k]}]}`
	put    = `{"op":"c","after":{"k":%q,"n":1},"source":{"ts_ms":%d}}`
	remove = `{"op":"d","before":{"k":%q},"source":{"ts_ms":%d}}`
)

func TestADeleteStaysWhileAnyRegionHasOrMayBringAnOlderVersion(t *testing.T) {
	t.Parallel()
	x := newExpiring(t, tableJob)
	x.write("a", put, "ann", 100_000)
	x.write("b", put, "old", 100_000)
	x.await("ann=1 old=1", 2, "a", "b")

	x.Between("a", "b", (*peertest.Proxy).Cut)
	x.write("b", put, "bob", 101_000)
	x.write("a", remove, "ann", 102_000)
	x.write("a", remove, "bob", 102_000)
	x.write("a", remove, "new", 200_000)
	x.write("b", remove, "new", 200_000)

	x.Between("a", "b", (*peertest.Proxy).Heal)
	x.await("old=1", 5, "a", "b") // only ann has left
	x.write("a", put, "ann", 201_000)
	x.await("ann=1 old=1", 6, "a", "b")
}

func TestDeletesWaitForAnIdlePartitionWhileTheyAreFew(t *testing.T) {
	t.Parallel()
	x := expiringIn(t, peertest.New(t, peertest.Options{}, "a", "b"), tableJob)
	a := x.Region("a")
	expireUpTo := func(horizon int64) {
		x.AwaitAlike(x.job)
		a.Must(&shard.Horizon{Generation: x.job.ID, H: horizon})
		x.Await("the horizon in b", func() bool { return x.horizon("b") == horizon })
		for _, r := range x.Regions {
			round := upkeep.NewExpirer(r.Replica)
			// So many deletes may take longer than their proposer waits. A node then tries again too.
			x.Await("two rounds of expiry", func() bool { return errors.Join(round(t.Context()), round(t.Context())) == nil })
		}
	}
	overdue := func(want uint64) {
		t.Helper()
		if got := a.Replica.State().Generation(x.job.ID).Overdue(); got != want {
			t.Errorf("%d versions are overdue, want %d", got, want)
		}
	}
	x.write("b", put, "old", 100_000)
	x.write("a", remove, "ann", 102_000)
	x.write("a", put, "new", 103_000)
	x.await("new=1 old=1", 3, "a")
	expireUpTo(150_000)
	x.write("b", put, "ann", 101_000)
	x.await("new=1 old=1", 4, "a")
	overdue(0)

	source := peertest.Source("a", 0)
	reader, err := x.feeds["a"].Reader(source)
	x.must(err)
	for i := range int64(upkeep.MaxSpared + 1) {
		_, err := reader.Read(&log.Record{Offset: a.Offset(x.job, source) + i, Value: fmt.Appendf(nil, remove, fmt.Sprint(i), 155_000)})
		x.must(err)
	}
	a.Must(&shard.Advance{Advance: *x.feeds["a"].Flush(0)})
	expireUpTo(160_000)
	x.write("b", put, "7", 154_000)
	x.write("b", put, "8", 156_000)
	x.await("7=1 8=1 new=1 old=1", 6, "a")
	overdue(1)
}

// drop does the upkeep of regions that have none.
func (x *expiring) drop(regions ...string) {
	for _, region := range regions {
		snap, err := x.Region(region).Replica.Snapshot()
		x.must(err)
		c, _, err := snap.NextExpire(snap.Generation(x.job.ID), crdt.Slot{Time: crdt.MinTime}, nil)
		x.must(errors.Join(err, snap.Close()))
		x.Region(region).Must(c)
	}
}

func TestRegionsAgreeOnAnOldVersionThatOnlyOneHasMetWithItsDelete(t *testing.T) {
	t.Parallel()
	for _, early := range []string{"a", "b"} {
		t.Run(early, func(t *testing.T) {
			t.Parallel()
			w := peertest.New(t, peertest.Options{Timing: peer.Timing{Recall: 20 * time.Millisecond}}, "a", "b")
			x := expiringIn(t, w, tableJob)
			for _, r := range x.Regions {
				r.Must(&shard.Horizon{Generation: x.job.ID, H: 150_000})
			}
			x.write("a", remove, "ann", 102_000)
			x.await("", 1, "a", "b")
			x.drop("a", "b")
			x.write("a", remove, "bob", 102_000)
			x.write("a", remove, "cat", 102_000)
			x.await("", 2, "a", "b")
			x.drop(early)

			x.write("a", put, "cat", 100_000) // it follows the delete in its log, so it holds from 102,000
			x.write("b", remove, "cat", 101_000)
			x.write("b", put, "ann", 101_000) // no region knows better
			x.write("b", put, "bob", 101_000)
			x.await("ann=1 cat=1", 5, "a", "b")
		})
	}
}

func TestEventsExpireWhileARegionIsAwayAndTheirSlotsWaitForIt(t *testing.T) {
	t.Parallel()
	x := newExpiring(t, `{name: count, ttl: 12s, window: {global: true},
  sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {n: count()}}]}`)
	const event = `{"k":%q,"ts":%d}`
	x.write("a", event, "ann", 100_000)
	x.write("b", event, "bob", 100_000)
	x.await("ann=1 bob=1", 2, "a", "b")

	x.Between("a", "b", (*peertest.Proxy).Cut)
	x.Region("a").Must(&shard.Absent{Generation: x.job.ID, Absence: shard.Absence{Regions: []crdt.RegionID{"b"}}})
	x.write("a", event, "ann", 120_000)
	x.write("b", event, "bob", 101_000)
	x.await("ann=1", 3, "a")

	x.Between("a", "b", (*peertest.Proxy).Heal)
	x.await("ann=2 bob=2", 4, "b")
	x.await("ann=1", 4, "a")
	x.AwaitAlike(x.job)
	x.write("b", event, "bob", 120_000)
	x.await("ann=1 bob=1", 2, "a", "b")
	x.AwaitAlike(x.job)
}
