package jobcmd

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/jobview"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAStallSaysWhereWhatAndWhy(t *testing.T) {
	j := &watershedv1.Job{Stalls: []*watershedv1.Stall{
		{Kind: "rows", Region: "a", Subject: "kafka", Shards: []uint32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, ForMs: 30_400, Due: "a batch"},
		{Kind: "source", Region: "b", Subject: "rides", Sources: 3, ForMs: 90_000, Due: "b/rides/0", Cause: "no worker reads it"},
	}}
	const want = `stalled for 30s in a, shards 0 1 2 3 4 5 6 7 and 2 more: rows are not sent to sink kafka
  due: a batch
  cause: no error is known
stalled for 1m30s in b: records are not consumed from topic rides
  due: b/rides/0; 3 sources are stalled
  cause: no worker reads it`
	for name, stalls := range map[string][]jobview.Stall{"job show": jobview.NewJob(j).Stalls, "pipe show": newPipeJSON(j).Stalls,
		"explain": jobview.NewOpenWindows(&watershedv1.ShowJobResponse{Job: j}).Stalls} {
		if got := strings.Join(jobview.StallLines(stalls), "\n"); got != want {
			t.Errorf("%s says\n%s", name, got)
		}
	}
}
