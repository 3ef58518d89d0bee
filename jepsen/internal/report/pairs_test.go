package report

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

func TestAPairIsAnOperationThatOverlapsAFaultWithAnEffect(t *testing.T) {
	var run Run
	run.Add(&Play{Faults: []journal.Fault{
		{Name: "kill", Begin: 10, End: 20, Seen: true},
		{Name: "mute", Begin: 10, End: 20},
		{Name: "freeze", Begin: 18, End: 40, Seen: true},
		{Name: "flip", Begin: 15, End: 15, Operation: true},
		{Name: "pause", Begin: 5, End: 30, Operation: true, Seen: true},
		{Name: "repair", Begin: 50, End: 60, Operation: true, Seen: true},
	}})
	want := pairTable{Operations: []string{"flip", "pause"}, Rows: []pairRow{{"freeze", []int{0, 1}}, {"kill", []int{1, 1}}}}
	if got := run.sum().Pairs; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
