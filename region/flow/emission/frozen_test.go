package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// freezingJoin has a row for each key, which is frozen once the horizon is within 12 seconds of its time.
const freezingJoin = `ttl: 36s, freeze: 12s, window: {global: true, every: change}, sources: [{stage: joined, key: [k], aggregates: {n: last(row(n))}}],
  stages: {joined: {join: {type: inner}, window: {global: true}, select: {n: b.v}, sources: [` + left + `, ` + right + `]}}`

// The rows of frozenTime are frozen at frozenHorizon, and those of liveTime are not.
const frozenHorizon, frozenTime, liveTime = 59_999, 65_000, 80_000

// newFreezingCopies returns a region that has written the keys 1 and 2, and one that has not opened its topic yet.
func newFreezingCopies(t *testing.T) (us, eu *regionCopy) {
	us, eu = &regionCopy{}, &regionCopy{}
	us.other, eu.other = eu, us
	for _, c := range []*regionCopy{us, eu} {
		c.upsertTopic = newUpsertTopic(t, freezingJoin, upsertSink)
		c.sinks = c
		c.elect()
	}
	us.pair(1, frozenTime)
	us.pair(2, frozenTime)
	us.wantKeys("1", "2")
	return us, eu
}

func (c *regionCopy) pair(key int, time int64) {
	c.put("a", time, 0, key, 0)
	c.put("a", time, 1, key, int(time))
}

// ScanRecords gives each row a Record without its values.
func (c *regionCopy) ScanRecords(_ context.Context, see func(*emit.Held) error) (err error) {
	for _, row := range c.committed {
		err = errors.Join(err, see(&emit.Held{Row: row, Record: []byte("record")}))
	}
	return err
}

// Copy writes rows without values.
func (o *deliveryOutlet) Copy(ctx context.Context, _ int, held []emit.Held) error {
	return o.Write(ctx, lists.Map(held, func(h emit.Held) rows.Row { return h.Row }))
}

// wantKeys checks all records of the topic, once the runner rests.
func (c *regionCopy) wantKeys(want ...string) {
	c.t.Helper()
	if err := c.work(); err != nil {
		c.t.Fatal(err)
	}
	got := lists.Map(c.committed, func(row rows.Row) string {
		if len(row.Values) == 0 {
			return fmt.Sprint(row.KeyValues[0].Int(), " copied")
		}
		return fmt.Sprint(row.KeyValues[0].Int())
	})
	if !slices.Equal(got, want) {
		c.t.Errorf("the topic has %q, want %q", got, want)
	}
	c.wantPending(0)
}

func TestATopicThatBeginsLateGetsTheFrozenRowsOfAnotherRegion(t *testing.T) {
	t.Run("in an added region that has no state yet", func(t *testing.T) {
		_, eu := newFreezingCopies(t)
		eu.Config().Joins = true
		eu.wantKeys("1 copied", "2 copied")
	})
	t.Run("after the horizon has moved", func(t *testing.T) {
		_, eu := newFreezingCopies(t)
		eu.must(&shard.Horizon{Generation: eu.id, H: frozenHorizon})
		eu.pair(1, frozenTime) // the shard has this one, and must not send it
		eu.pair(3, liveTime)
		eu.feed(eu.id)
		eu.wantKeys("3", "1 copied", "2 copied")
	})
}

func TestNoCopyOfAFrozenRowFollowsANewerVersion(t *testing.T) {
	_, eu := newFreezingCopies(t)
	eu.must(&shard.Horizon{Generation: eu.id, H: frozenHorizon})
	eu.runner.e.beside = func(ctx context.Context, diff func(context.Context)) func() {
		diff(ctx)
		// A key comes again after the topics were compared, when the pass has no room to note that it was sent.
		for i := 0; !eu.runner.pass.sent.isFull(); i++ {
			eu.runner.pass.sent.add(nameOf(&rows.Row{Start: int64(i), End: crdt.MaxTime}))
		}
		eu.pair(2, liveTime)
		return func() {}
	}
	eu.wantKeys("2", "1 copied")
}
