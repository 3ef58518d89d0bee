package owned

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/history"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const secondEpoch = 2<<16 | 2

func done(kind history.Kind, key string, epoch uint64, call, ret int64) history.Operation {
	return history.Operation{Key: key, Kind: kind, Ack: history.Done, Version: fmt.Sprint(epoch, "/", call), Call: call, Return: ret}
}

func TestAWriteInAnEarlierEpochIsLateOnlyIfItBeganAfterALaterOneWasSeen(t *testing.T) {
	seen := done(history.Get, "quorum-0", secondEpoch, 10, 20)
	for name, c := range map[string]struct {
		then   history.Operation
		losses tables.Losses
		late   int
	}{
		"late":            {then: done(history.Put, "region-0", firstEpoch, 21, 30), late: 1},
		"at once":         {then: done(history.Put, "region-0", firstEpoch, 19, 30)},
		"in that epoch":   {then: done(history.Swap, "region-0", secondEpoch, 21, 30)},
		"an older value":  {then: done(history.Get, "region-0", firstEpoch, 21, 30)},
		"a safe force":    {then: done(history.Put, "region-0", firstEpoch, 21, 30), losses: tables.Losses{{Forced: true}}, late: 1},
		"a lacking force": {then: done(history.Put, "region-0", firstEpoch, 21, 30), losses: tables.Losses{{Forced: true, Lacking: true}}},
	} {
		if flaws, _ := (shard{ops: []history.Operation{c.then, seen}, losses: c.losses}).lateWrites(); len(flaws) != c.late {
			t.Errorf("%s: %v", name, flaws)
		}
	}
}

func TestOnlyKeysThatMeetAnAllowedLossAreLeftOut(t *testing.T) {
	ops := []history.Operation{
		done(history.Put, "region-0", firstEpoch, 1, 2),
		done(history.Put, "region-1", firstEpoch, 10, 11), done(history.Put, "quorum-1", firstEpoch, 10, 11),
		done(history.Put, "region-1", secondEpoch, 20, 21), done(history.Put, "quorum-1", secondEpoch, 20, 21),
		done(history.Put, "region-2", secondEpoch, 30, 31),
	}
	flip := tables.Turns{{Epoch: secondEpoch}: true}
	for name, c := range map[string]struct {
		shard
		want string
	}{
		"a flip":     {shard{turns: flip}, "map[quorum-1:2 region-0:1 region-1:2 region-2:1]"},
		"a takeover": {shard{turns: tables.Turns{}}, "map[quorum-1:2 region-0:1 region-2:1]"},
		"old disks":  {shard{turns: flip, losses: tables.Losses{{Forgot: &journal.Amnesia{To: 15}}}}, "map[region-0:1 region-2:1]"},
		"a force":    {shard{turns: flip, losses: tables.Losses{{Begin: 15, Forced: true, Lacking: true}}}, "map[region-0:1]"},
	} {
		c.ops = ops
		keys := map[string]int{}
		for _, o := range c.promised() {
			keys[o.Key]++
		}
		if got := fmt.Sprint(keys); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestExactlyOneRegionMustServe(t *testing.T) {
	views := []*watershedv1.ShardOwnership{{}, {Serves: true}, {Serves: true}}
	if none, one, two := oneServes(views[:1]), oneServes(views[:2]), oneServes(views); none == nil || one != nil || two == nil {
		t.Errorf("none: %v; one: %v; two: %v", none, one, two)
	}
}
