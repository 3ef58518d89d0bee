package inspectcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// askWhy asks the sources' regions why time waits for them, if the answering region can't know. A region that does not answer in
// time leaves Why empty.
func askWhy(ctx context.Context, c *client.Client, o jobview.OpenWindows) {
	var there *watershedv1.TopologyResponse
	asked := map[string]map[string]string{}
	for i := range o.WaitsFor {
		h := &o.WaitsFor[i]
		if h.Why != "" {
			continue
		}
		if there == nil {
			var err error
			if there, err = c.Topology(ctx); err != nil {
				return
			}
		}
		why, known := asked[h.Region]
		if !known {
			why = reasons(ctx, there, h.Region, o.Job)
			asked[h.Region] = why
		}
		h.Why = why[h.Source]
	}
}

// reasons returns what a region says about its own sources. Its time may be waiting for other sources.
func reasons(ctx context.Context, t *watershedv1.TopologyResponse, region, job string) map[string]string {
	i := slices.IndexFunc(t.GetRegions(), func(r *watershedv1.Region) bool { return r.GetName() == region })
	if i < 0 {
		return nil
	}
	var addresses []string
	for _, n := range t.GetRegions()[i].GetNodes() {
		if n.GetUp() && n.GetGrpc() != "" {
			addresses = append(addresses, n.GetGrpc())
		}
	}
	c, err := client.New(addresses, client.WithPatience(cli.AskWithin))
	if err != nil {
		return nil
	}
	defer c.Close()
	answer, err := c.ShowJobBriefly(ctx, job)
	if err != nil {
		return nil
	}
	out := map[string]string{}
	for _, s := range answer.GetJob().GetSources() {
		if s.GetPoint().GetRegion() == region {
			h := jobview.NewBlockingSource(s, false)
			out[h.Source] = h.Why
		}
	}
	return out
}

// NewExplain returns `watershed explain`.
func NewExplain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain JOB",
		Short: "Show which partitions hold back a job's watermark, and why",
		Long: "Show which windows of a job are open, which partition of which region they wait for, how far behind it is, and why it\n" +
			"is not idle. A window closes when the watermark of every partition has passed the window's end. A partition's\n" +
			"watermark is its highest event time minus the job's out_of_orderness. The output begins with stalls: work in any\n" +
			"region that is due but makes no progress. For each downstream stage it names the shard whose rows the stage waits for.",
		Example:           "  watershed explain surge --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		answer, err := c.ShowJobBriefly(ctx, args[0])
		if err != nil {
			return fmt.Errorf("explain %s: %w", args[0], err)
		}
		open := jobview.NewOpenWindows(answer)
		askWhy(ctx, c, open)
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, open)
		}
		cli.Warn(cmd, open.Job, answer.GetJob().GetWarnings())
		var p output.Page
		p.Text(slices.Concat(jobview.StallLines(open.Stalls), jobview.RepairLines(open.Repairs), open.Lines())...)
		if jobview.NewTree(open.Stages) != nil {
			p.Gap()
			jobview.AddGraph(&p, open.Stages)
		}
		return p.Print(cmd.OutOrStdout())
	})
}
