package registry

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
)

// A running job keeps the versions that it has pinned and gains those of a new sink, which make its entry one of format 5.
func TestARunningJobGainsThePinOfASink(t *testing.T) {
	live := []job.Pinned{{Name: "expression", Version: 1}, {Name: "time", Version: 1}}
	sink := job.Pinned{Name: sinks.PinPrefix + "postgres", Version: 1}
	pins := Updated(live, []job.Pinned{{Name: "expression", Version: 2}, sink, {Name: "time", Version: 2}})
	if want := []job.Pinned{live[0], sink, live[1]}; !slices.Equal(pins, want) || FormatOf(pins) != 5 {
		t.Errorf("the pins are %v, of format %d; want %v, of format 5", pins, FormatOf(pins), want)
	}
	if again := Updated(pins, pins); !slices.Equal(again, pins) {
		t.Errorf("the same file again has the pins %v", again)
	}
	if slices.Contains(job.BuiltinsAt(4), sink) || !slices.Contains(job.BuiltinsAt(5), sink) {
		t.Error("the sink is not of format 5")
	}
	e, err := DecodeEntry(Entry{Position: 2, Op: JobUpdated, Name: "counts", Pinned: pins}.AppendTo(nil))
	if err != nil || e.Op != JobUpdated || !slices.Equal(e.Pinned, pins) {
		t.Errorf("the entry comes back as %+v, %v", e, err)
	}
}
