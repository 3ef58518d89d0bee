package outlet

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

func TestNeitherFlipsNorCrashesAloneCostAnything(t *testing.T) {
	flip, crash := journal.Fault{Planned: true}, journal.Fault{}
	for _, c := range []struct {
		faults []journal.Fault
		want   Costs
	}{
		{[]journal.Fault{flip, flip}, Costs{}},
		{[]journal.Fault{crash, crash}, Costs{}},
		{[]journal.Fault{flip, crash}, Costs{Takeover: true}},
		{[]journal.Fault{{Forced: true}}, Costs{Takeover: true, Forced: true}},
		{[]journal.Fault{{Forgot: &journal.Amnesia{}}}, Costs{Takeover: true, OldDisks: true}},
		{[]journal.Fault{{Forgot: &journal.Amnesia{Restored: true}}}, Costs{Takeover: true, Restored: true}},
	} {
		if got := costsOfFaults(c.faults); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v cost %+v, want %+v", c.faults, got, c.want)
		}
	}
}
