package jobcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/jobview"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestJobListCountsAReplayInTheLineOfItsJob(t *testing.T) {
	costs := map[string]*jobview.JobCost{
		"fares":    {Cost: jobview.Cost{BusyCores: 0.1, StateBytes: 1 << 20, Backpressure: 0.05}},
		"fares-v2": {Cost: jobview.Cost{BusyCores: 1.8, StateBytes: 2 << 20, Backpressure: 0.9}},
		"tips":     {Cost: jobview.Cost{BusyCores: 0.2, StateBytes: 1 << 10}},
	}
	fares := jobview.NewJob(&watershedv1.Job{Name: "fares", Generation: []byte{1}, State: "running", Lineage: &watershedv1.Lineage{
		Job:         "fares",
		Generations: []*watershedv1.Generation{{Name: "fares-v1", Id: []byte{1}, State: "running"}, {Name: "fares-v2", Id: []byte{2}, State: "replaying"}},
	}})
	tips := jobview.NewJob(&watershedv1.Job{Name: "tips", Generation: []byte{3}, State: "running"})
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	if err := jobTable(cmd, []listedJob{{fares, fares.TotalCost(costs)}, {tips, tips.TotalCost(costs)}}); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	ends := []string{"GENERATION BUSY SIZE BACKPRESSURE OF WHICH", "1.900 3MiB 5% fares-v2 (1.800, 2MiB)", "0.200 1KiB 0% -"}
	if !slices.EqualFunc(lines, ends, func(line, end string) bool { return strings.HasSuffix(strings.Join(strings.Fields(line), " "), end) }) {
		t.Errorf("got\n%s\nwant lines that end in %q", &out, ends)
	}
}
