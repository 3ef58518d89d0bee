package random

import (
	"math"
	"testing"
)

func TestAWindowThatEndsAtTheBoundaryStaysWithTheFormerVersion(t *testing.T) {
	const at, later = `{"window_end":"1970-01-01T00:00:02.000Z"}` + "\n", `{"window_end":"1970-01-01T00:00:04"}` + "\n"
	divided := timeline{{math.MinInt64, 0}, {2000, 1}}
	for i, want := range []string{at, later} {
		if got, err := divided.rowsOf(i, []byte(at+later)); err != nil || string(got) != want {
			t.Errorf("segment %d has %q, want %q: %v", i, got, want, err)
		}
	}
	if _, err := divided.rowsOf(0, []byte(`{"window_end":null}`)); err == nil {
		t.Error("a global window is divided")
	}
}
