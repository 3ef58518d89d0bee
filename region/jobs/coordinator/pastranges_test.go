package coordinator

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestAStoppedSourceGetsTheEmptyRangeAtItsOwnOffset(t *testing.T) {
	source, past := crdt.Source{Region: "a", Topic: "t"}, pastRanges{}
	past.add(source, SourceStatus{Offset: 11, Read: 12})
	past.add(source, SourceStatus{Offset: 17, Read: 18})
	if r, ok := past.forStopped(source, SourceStatus{Offset: 11, Stopped: "gone"}); !ok || r != (offsetRange{11, 12}) {
		t.Errorf("at the marker: %v, %t", r, ok)
	}
	for _, s := range []SourceStatus{{Offset: 10, Stopped: "gone"}, {Offset: 12, Stopped: "gone"}, {Offset: 11}} {
		if r, ok := past.forStopped(source, s); ok {
			t.Errorf("%+v gets %v, want nothing", s, r)
		}
	}
}
