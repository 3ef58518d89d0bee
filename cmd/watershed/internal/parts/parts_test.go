package parts

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/config"
)

// Only a single region without a set interval may gather records for longer.
func TestOnlyALoneRegionWithoutAFlushIntervalMayBatchLonger(t *testing.T) {
	single := config.Config{Regions: make([]config.Region, 1)}
	several, set := config.Config{Regions: make([]config.Region, 2)}, single
	set.Worker.FlushInterval = config.Duration(40 * time.Millisecond)
	var none crdt.GenerationID
	if alwaysFollowed(&single, none) {
		t.Error("a single region is followed")
	}
	if !alwaysFollowed(&several, none) || !alwaysFollowed(&single, crdt.GenerationID{1}) {
		t.Error("other regions, founding or added, do not follow")
	}
	if !alwaysFollowed(&set, none) {
		t.Error("an interval that is set does not hold")
	}
}

func TestAProcessorGetsOnlyTheVariablesThatItsEntryNames(t *testing.T) {
	t.Setenv("PATH", "/bin")
	t.Setenv("PASSED", "a")
	t.Setenv("KEPT_BACK", "b")
	got := strings.Join(environment(config.Processor{PassEnv: []string{"PASSED", "NOT_SET"}, Env: map[string]string{"OWN": "c"}}), " ")
	if want := "PATH=/bin TZ=UTC LC_ALL=C.UTF-8 PYTHONHASHSEED=0 PASSED=a OWN=c"; got != want {
		t.Errorf("%s; want %s", got, want)
	}
}
