package parts

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/base/config"
)

func TestRecordsGatherLongerOnlyWithoutAFlushIntervalAndWhereAllReadersAreKnown(t *testing.T) {
	single := config.Config{Regions: make([]config.Region, 1)}
	several, set := config.Config{Regions: make([]config.Region, 2)}, single
	set.Worker.FlushInterval = config.Duration(40 * time.Millisecond)
	var none crdt.GenerationID
	if alwaysFollowed(&single, none) || alwaysFollowed(&several, crdt.GenerationID{1}) {
		t.Error("a single region is followed, or regions that report their readers")
	}
	if !alwaysFollowed(&single, crdt.GenerationID{1}) {
		t.Error("other regions do not follow if the file lacks them")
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
