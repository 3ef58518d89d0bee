package shard

import (
	"errors"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func bareFeeds() *Feeds {
	return &Feeds{List: []*Feed{{Edge: 1}, {Edge: 1, From: 7, Cursor: FeedCursor{Index: 9, To: 20}, Watermark: 21, Partial: true}}}
}

func feedsWithSlots(tb testing.TB) *Feeds {
	c := bareFeeds()
	c.List[1].Deltas = []crdt.Delta{fedDelta(chainJob(tb, twoStages).Last(), 7, 10, 1, 1)}
	return c
}

func TestOnlyIndependentFeedsOfOneEdgeShareACommand(t *testing.T) {
	for c, needs := range map[*Feeds]byte{bareFeeds(): 13, feedsWithSlots(t): 18} {
		if got, err := Decode(Encode(c)); err != nil || !reflect.DeepEqual(got, c) || commandFormat(c) != needs {
			t.Errorf("they need format %d, and came back as %+v, %v", commandFormat(c), got, err)
		}
	}
	for name, other := range map[string]*Feed{
		"another edge":   {Edge: 2, From: 8},
		"a chunk":        {Edge: 1, From: 8, More: true},
		"a range":        {Edge: 1, From: 8, Replace: []SlotRange{AllSlots()}},
		"the same shard": {Edge: 1, From: 7},
	} {
		if _, err := Decode(Encode(&Feeds{List: append(feedsWithSlots(t).List, other)})); !errors.Is(err, ErrCommand) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEachFeedOfACommandAppliesOnceAndMarksItsRows(t *testing.T) {
	x := newFedShard(t, twoStages)
	x.take(x.feed(0, 10))
	x.take(x.feed(1, 10))
	x.do(Applied, &outbox.Batch{Generation: x.id, N: 1, To: 10})
	last := x.job.Last()
	both := &Feeds{List: []*Feed{x.feed(0, 20, fedDelta(last, 0, 10, 2, 1)), x.feed(1, 30, fedDelta(last, 1, 10, 1, 1), fedDelta(last, 1, 10, 2, 1))}}
	res := x.do(Applied, both)
	if x.changed != 3 || x.result().Watermark != 20 || x.result().For("kafka").Outbox.Pending != 2 {
		t.Errorf("watches hear of %d slots, the watermark is %d, and the outbox %+v", x.changed, x.result().Watermark, x.result().For("kafka").Outbox)
	}
	x.do(Duplicate, both)

	x.cursors[1] = res.Each[1].Cursor
	both.List[1] = x.feed(1, 30, fedDelta(last, 1, 20, 3, 1))
	if res := x.do(Applied, both); res.Each[0].Code != Duplicate || x.changed != 1 {
		t.Errorf("a retry beside a new Feed changes %d slots: %+v", x.changed, res.Each)
	}
	both.List[1].Deltas = both.List[0].Deltas
	if err := x.m.Validate(both); !errors.Is(err, ErrInvalid) {
		t.Errorf("the slots of another shard: %v", err)
	}
}

func TestAFeedsHorizonDropsTheSlotsOfAnEarlierOneInItsCommand(t *testing.T) {
	x := newFedShard(t, twoStages)
	early, late := x.feed(0, 20, fedDelta(x.job.Last(), 0, 10, 1, 1), fedDelta(x.job.Last(), 0, 20, 1, 1)), x.feed(1, 20)
	late.Horizon = 10
	if x.do(Applied, &Feeds{List: []*Feed{early, late}}); x.changed != 1 {
		t.Errorf("%d slots are written, want 1", x.changed)
	}
	x.want("20/1=1")
}
