package outlet

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

func TestOnlyAForceOrALostStateCostsAnythingUnseen(t *testing.T) {
	flip, crash := journal.Fault{Operation: true}, journal.Fault{}
	for _, c := range []struct {
		faults []journal.Fault
		want   Costs
	}{
		{[]journal.Fault{flip, flip}, Costs{}},
		{[]journal.Fault{crash, crash}, Costs{}},
		{[]journal.Fault{flip, crash}, Costs{}},
		{[]journal.Fault{{Forced: true}}, Costs{Takeover: true, Forced: true}},
		{[]journal.Fault{{Forgot: &journal.Amnesia{}}}, Costs{Takeover: true, OldDisks: true, Forgot: []journal.Amnesia{{}}}},
		{[]journal.Fault{{Forgot: &journal.Amnesia{Restored: true}}}, Costs{Takeover: true, Restored: true, Forgot: []journal.Amnesia{{Restored: true}}}},
	} {
		if got := costsOfFaults(c.faults); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v cost %+v, want %+v", c.faults, got, c.want)
		}
	}
}

func TestATakeoverCountsOnlyIfALogShowsIt(t *testing.T) {
	line := func(shard int, what, epoch string) string {
		return fmt.Sprintf("[INFO]  owner: ownership: shard=%d what=%s epoch=%s at=1\n", shard, what, epoch)
	}
	flip := line(0, "began", "2@2") + line(0, "flip-done", "2@2")
	for name, c := range map[string]struct {
		logs string
		want bool
	}{
		"the founder begins":            {line(0, "began", "1@1"), false},
		"a flip":                        {flip, false},
		"the heir renews its epoch":     {line(0, "began", "10@2") + flip, false},
		"another shard is taken over":   {flip + line(1, "began", "2@2"), true},
		"the founder takes it back":     {line(0, "began", "3@1") + flip, true},
		"a flip loses what it has sent": {flip + "but its sinks did not confirm that", true},
	} {
		var costs Costs
		costs.readLogs(c.logs)
		if costs.Takeover != c.want {
			t.Errorf("%s: a takeover is seen: %t", name, costs.Takeover)
		}
	}
}

func TestATakeoverExcusesOnlyTheRepeatsAroundIt(t *testing.T) {
	var costs Costs
	costs.readLogs("ownership: shard=0 what=began epoch=2@2\nownership: shard=0 what=flip-done epoch=3@1\nownership: shard=0 what=flip-done epoch=4@2\n")
	epoch := func(counter, member uint64) uint64 { return counter<<16 | member }
	if !costs.TakeoverBetween(epoch(1, 1), epoch(2, 2)) {
		t.Error("the new owner may not repeat a row")
	}
	if costs.TakeoverBetween(epoch(3, 1), epoch(4, 2)) {
		t.Error("a later flip may repeat a row")
	}
}
