package stage

import (
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/recording"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// continued returns a stage with another seed that continues a recording of one.
func continued(t *testing.T, s *Stage) *Stage {
	t.Helper()
	memories, err := s.Memories()
	if err != nil {
		t.Fatal(err)
	}
	return &Stage{Schedule: schedule.Schedule{Seed: s.Schedule.Seed + 1}, Verdicts: new(verdict.Book),
		Past: &recording.Manifest{Schedule: s.Schedule, Memories: memories}}
}

func TestAPlayGetsWhatItsRecordingEndedWithOnce(t *testing.T) {
	recorded, id := new(Stage), 0
	get := func() int { return id }
	Remember(recorded, "id", get)
	id = 7
	s := continued(t, recorded)
	if first, second := Remember(s, "id", get), Remember(s, "id", get); first != 7 || second != 0 {
		t.Errorf("got %d and then %d, want 7 and 0", first, second)
	}
	if got := s.Verdicts.Of(verdict.Upgrade).Status; got != verdict.Unchecked {
		t.Errorf("the upgrade is %s", got)
	}
	Remember(s, "another id", get)
	if got := s.Verdicts.Of(verdict.Upgrade).Status; got != verdict.Undecided {
		t.Errorf("without a memory the upgrade is %s", got)
	}
}

func TestAPlayHasTheJobsOfItsRecordingAndItsOwnLoad(t *testing.T) {
	recorded := new(Stage)
	for _, name := range []string{"same", "changed"} {
		if creates, err := recorded.Creates(name, "a file"); !creates || err != nil {
			t.Fatalf("the recording creates %s: %t, %v", name, creates, err)
		}
	}
	s := continued(t, recorded)
	if creates, err := s.Creates("same", "a file"); creates || err != nil {
		t.Errorf("the same file: %t, %v", creates, err)
	}
	if creates, err := s.Creates("changed", "another file"); creates || err == nil {
		t.Errorf("another file: %t, %v", creates, err)
	}
	if s.Design("jobs").Uint64() != recorded.Design("jobs").Uint64() || s.Random("load").Uint64() == recorded.Random("load").Uint64() {
		t.Error("the jobs differ, or the load does not")
	}
}
