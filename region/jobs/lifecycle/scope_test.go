package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The Manager has no connections, so it can't ask the regions again.
func TestTargetsAreCheckedWithTheReportsThatTheCallerHas(t *testing.T) {
	j, err := job.LoadEither("j", []byte(`{name: j, scope: region, window: {tumbling: 1s}, emit: {sinks: [{files: {target: lake}}]},
  sources: [{topic: orders, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	eu := &watershedv1.Region{Name: "eu", ResidentTopics: []string{"orders"}, TargetRegions: []*watershedv1.TargetRegion{{Target: "files:lake", Region: "us"}}}
	if _, _, err := (Call{Manager: &Manager{}}).checkTargets(nil, j, []*watershedv1.Region{eu}); !strings.Contains(fmt.Sprint(err), "must stay in eu") {
		t.Errorf("got %v", err)
	}
}
