package upkeep_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	lastHourJob = `{name: count, join: {on: "e.at > c.time - 3600000"}, select: {k: e.k}, sources: [{as: e, stage: events}, {as: c, stage: clocks}],
  stages: {
    events: {sources: [{topic: events, format: json, time: {field: ts, unit: ms}, max_future: none}], window: {global: true},
      select: {k: k, at: at}, expire: {column: at, after: 1h}},
    clocks: {sources: [{clock: true}], select: {time: time}}}}`
	timedEvent = `{"k":%q,"at":%d,"ts":%[2]d}`
	hour       = 3_600_000
)

func clockOf(region string) crdt.Source {
	return crdt.Source{Input: 1, Region: crdt.RegionID(region), Topic: plan.ClockTopic}
}

func newTicking(t *testing.T, regions ...string) *expiring {
	x := expiringIn(t, newWorld(t, regions...), lastHourJob)
	for _, region := range regions {
		s := clockOf(region)
		x.Region(region).Must(&shard.AddSources{Generation: x.job.ID, Origin: s.Region, Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
		_, err := x.feeds[region].Add(s, decode.Layout{}, []crdt.Point{crdt.FirstPoint(s, 0)})
		x.must(err)
	}
	return x
}

func (x *expiring) tick(region string, time int64) { x.writeClock(region, region, plan.Tick(time)) }

func (x *expiring) writeClock(region, key string, value []byte) {
	x.t.Helper()
	reader, err := x.feeds[region].Reader(clockOf(region))
	x.must(err)
	_, err = reader.Read(&log.Record{Offset: x.Region(region).Offset(x.job, clockOf(region)), Key: []byte(key), Value: value})
	x.must(err)
	x.Region(region).Must(&shard.Advance{Advance: *x.feeds[region].Flush(0)})
}

// awaitStored waits until all regions store some events, and have clocks that show some hours.
func (x *expiring) awaitStored(events string, hours ...int64) {
	x.t.Helper()
	for _, r := range x.Regions {
		x.Await(fmt.Sprint(events, " at ", hours, " in ", r.Name), func() bool {
			snap, err := r.Replica.Snapshot()
			x.must(err)
			defer snap.Close()
			var keys []string
			var shown []int64
			x.must(snap.Rows(snap.Generation(x.job.ID).Stage(0), rows.Everything(), func(r *rows.Row) error {
				keys = append(keys, strings.Clone(r.Values[0].Text()))
				return nil
			}))
			x.must(snap.Rows(snap.Generation(x.job.ID).Stage(1), rows.Everything(), func(r *rows.Row) error {
				shown = append(shown, r.Values[0].Int()/hour)
				return nil
			}))
			slices.Sort(keys)
			return strings.Join(keys, " ") == events && slices.Equal(shown, hours)
		})
	}
}

func TestEventsAreDeletedOnlyWhenAllClocksHavePassedThem(t *testing.T) {
	t.Parallel()
	x := newTicking(t, "a", "b")
	x.write("a", timedEvent, "ann", 10*hour)
	x.write("b", timedEvent, "bob", 12*hour)
	x.write("a", timedEvent, "cat", 14*hour)
	x.tick("a", 1000*hour)
	x.tick("b", 13*hour)
	x.awaitStored("bob cat", 1000, 13)

	x.tick("a", 14*hour) // corrected, so its earlier time does not confirm the next mistake
	x.awaitStored("bob cat", 14, 13)
	x.tick("b", 1000*hour)
	x.awaitStored("cat", 14, 1000)
	x.AwaitAlike(x.job)
	if g := x.Region("a").Replica.State().Generation(x.job.ID); g.Watermark != 12*hour || g.Horizon > 14*hour {
		t.Errorf("the watermark is %d, and the horizon %d", g.Watermark, g.Horizon)
	}

	x.writeClock("a", "b", nil) // as after its removal
	x.awaitStored("cat", 14)
}

func TestASingleClockDeletesOnlyWhatTheEventsHavePassedToo(t *testing.T) {
	t.Parallel()
	x := newTicking(t, "a")
	x.write("a", timedEvent, "ann", 10*hour)
	x.write("a", timedEvent, "bob", 12*hour)
	x.tick("a", 1000*hour)
	x.awaitStored("bob", 1000)
}
