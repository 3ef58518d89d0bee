package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// A frozen broker reports no error. The other region tells of the stall too, and the stall ends by itself.
func TestAFrozenBrokerShowsAsAStallInEveryRegion(t *testing.T) {
	t.Parallel()
	job := writeJob(t, fmt.Sprintf(editedJob, "counts", "events", "n"))
	d := startDev(t, filepath.Join(t.TempDir(), "data"), "--nodes", "1", "--shards", "1", "--partitions", "1", "--job", job)
	as := map[string]string{"E": d.Regions[west].GRPC[0], "JOB": "counts", "REGION": west}
	page := readProcedure(t, "runbook.md", "Work stalls", as)
	stalls := func(want bool) func() (bool, string) {
		return func() (bool, string) {
			r := page.run("watershed job show")
			return r.status == 0 && strings.Contains(string(r.stdout), `"stalls":[{"kind":"source","region":"`+east) == want, string(r.stdout)
		}
	}
	d.order("pause", east+"-kafka")
	await(t, settleWithin, "the stall", stalls(true))
	d.order("resume", east+"-kafka")
	await(t, settleWithin, "the stall to end", stalls(false))

	// Regions that are level need no resync, and the command leaves them as they are. The tests of region/wan/peer have those that do.
	page = readProcedure(t, "runbook.md", "A region does not catch up", as)
	page.must("watershed topology")
	page.must("watershed region resync")
}

func TestJobShowSaysWhyAJobDoesNotWiden(t *testing.T) {
	t.Parallel()
	job := writeJob(t, fmt.Sprintf(editedJob, "counts", "events", "n")+"parallelism: auto\n")
	d := startDev(t, filepath.Join(t.TempDir(), "data"), "--nodes", "1", "--shards", "5", "--partitions", "1", "--job", job)
	page := readProcedure(t, "runbook.md", "A job does not widen", map[string]string{"E": d.Regions[west].GRPC[0], "JOB": "counts"})
	await(t, settleWithin, "a decision", func() (bool, string) {
		out := string(page.run("watershed job show").stdout)
		return strings.Contains(out, `"autoscale":{"state":"steady","reason":"`), out
	})
}
