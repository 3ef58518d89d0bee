package parity

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/internal/devcluster"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
	"github.com/watershed-db/watershed/jepsen/internal/seeds"
)

var (
	seedList = flag.String("seeds", fmt.Sprintf("1-%d", scenario.Kinds()), "the seeds to play, such as 1-100 or 7,35; by default the sample in testdata")
	record   = flag.Bool("record", false, "run Flink again, also for the seeds that are recorded")
	patience = flag.Duration("patience", 20*time.Second, "how long all sinks may be silent while a record is due")
	brief    = flag.Bool("brief", false, "leave out the scripts and the input of the seeds that differ, and most differences")
)

func TestSinksGetTheSameRecordsAsInFlink(t *testing.T) {
	long.Test(t, "it runs deployments, and waits at each pause of their input")
	scenarios := selectedScenarios(t)
	recordWhatIsMissing(t, scenarios)
	want := Output{}
	for _, s := range scenarios {
		output, err := LoadRecording(recordingDir(t, s), s)
		if err != nil {
			t.Fatalf("%v: run with -record", err)
		}
		maps.Copy(want, output)
	}

	binary, err := devcluster.Binary(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"one_region", "two_regions"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := Options{Binary: binary, Dir: t.TempDir(), Regions: i + 1, Patience: *patience}
			result, err := PlayInWatershed(t.Context(), options, scenarios, want)
			if err != nil {
				t.Fatal(err)
			}
			report(t, scenarios, want, result)
		})
	}
}

func TestTheSampleIsRecorded(t *testing.T) {
	for seed := 1; seed <= scenario.Kinds(); seed++ {
		s := scenario.Draw(seed)
		output, err := LoadRecording("testdata", s)
		if err != nil {
			t.Errorf("%v: go test ./jepsen/internal/parity -run TestSinksGetTheSameRecordsAsInFlink -record", err)
		} else if len(output) != len(s.Sinks) {
			t.Errorf("seed %d shows little, since Flink leaves a sink empty", seed)
		}
	}
}

func selectedScenarios(t *testing.T) []*scenario.Scenario {
	selected, err := seeds.Parse(*seedList)
	if err != nil {
		t.Fatal(err)
	}
	var scenarios []*scenario.Scenario
	for _, seed := range selected {
		scenarios = append(scenarios, scenario.Draw(seed))
	}
	return scenarios
}

// inSample reports whether a scenario's recording is in the repository. The sample has one scenario of each kind.
func inSample(s *scenario.Scenario) bool {
	return s.Seed <= scenario.Kinds()
}

func recordingDir(t *testing.T, s *scenario.Scenario) string {
	if inSample(s) {
		return "testdata"
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(cache, "watershed-parity")
}

// recordWhatIsMissing runs Flink for the scenarios without a recording. It changes the sample only if -record asks for that.
func recordWhatIsMissing(t *testing.T, scenarios []*scenario.Scenario) {
	var missing []*scenario.Scenario
	for _, s := range scenarios {
		_, err := LoadRecording(recordingDir(t, s), s)
		if *record || errors.Is(err, ErrNotRecorded) && !inSample(s) {
			missing = append(missing, s)
		}
	}
	if len(missing) == 0 {
		return
	}
	output, failures, err := PlayInFlink(t.Context(), t.TempDir(), missing)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range missing {
		if err := failures[s.Seed]; err != nil {
			t.Errorf("Flink can't run seed %d (%s): %v\n%s", s.Seed, s.Kind, err, describe(s))
		} else if err := SaveRecording(recordingDir(t, s), s, output); err != nil {
			t.Fatal(err)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}
