package regioncmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// readinessJSON is a region in the output of `region ready`.
type readinessJSON struct {
	Region    string         `json:"region"`
	State     string         `json:"state"` // ready, unready or unknown
	Owned     uint32         `json:"owned"`
	Obstacles []obstacleJSON `json:"obstacles"`
	Groups    []groupJSON    `json:"groups,omitempty"`
}

// groupJSON is a consumer group of another region, on one topic.
type groupJSON struct {
	Group  string `json:"group"`
	Topic  string `json:"topic"`
	Origin string `json:"origin"`
	State  string `json:"state"` // current, stale, local, conflict or untranslated
	AgeMs  int64  `json:"age_ms"`
	Lag    int64  `json:"lag"`
	Detail string `json:"detail,omitempty"`

	region string
}

type obstacleJSON struct {
	Check      string   `json:"check"`
	Level      string   `json:"level"`
	Job        string   `json:"job,omitempty"`
	Subject    string   `json:"subject,omitempty"`
	Text       string   `json:"text"`
	Nodes      []string `json:"nodes,omitempty"`
	BlocksFlip bool     `json:"blocks_flip"`
}

func newReadinessJSON(r *watershedv1.RegionReadiness) readinessJSON {
	out := readinessJSON{r.GetRegion(), r.GetState(), r.GetOwned(), []obstacleJSON{}, nil}
	for _, g := range r.GetGroups() {
		out.Groups = append(out.Groups,
			groupJSON{g.GetGroup(), g.GetTopic(), g.GetOrigin(), g.GetState(), g.GetAgeMs(), g.GetLag(), g.GetDetail(), r.GetRegion()})
	}
	for _, o := range r.GetObstacles() {
		out.Obstacles = append(out.Obstacles,
			obstacleJSON{o.GetCheck(), o.GetLevel(), o.GetJob(), o.GetSubject(), o.GetText(), o.GetNodes(), o.GetBlocksFlip()})
	}
	return out
}

func newRegionReady() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ready [REGION...]", Short: "Check whether each region is ready for a failover",
		Long: "Have every node test what its region needs to take over: the sinks' targets, UDFs, Kafka permissions, the mirror's\n" +
			"copies and the checkpoint store. No row is written. The exit status is 0 if all regions (or those that you name) are\n" +
			"ready, and 1 otherwise. A region without a mirror or without checkpoints gets a note, and counts as ready.\n" +
			"If mirrors translate the offsets of consumer groups, a second table shows how current each group's are. A group\n" +
			"that could not move without skipping rows or repeating many makes its region unready.",
		Example: "  watershed region ready --endpoint 127.0.0.1:7401\n" +
			"  watershed region ready eu-west --output json",
		Args: cobra.ArbitraryArgs,
	}
	return cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, names []string) error {
		answer, err := c.Readiness(ctx)
		if err != nil {
			return fmt.Errorf("region ready: %w", err)
		}
		known := lists.Map(answer.GetRegions(), (*watershedv1.RegionReadiness).GetRegion)
		if name, found := lists.Find(names, func(name string) bool { return !slices.Contains(known, name) }); found {
			return fmt.Errorf("region ready: %q is not a region with data; expected one of %s", name, cli.Listed(known))
		}
		var list []readinessJSON
		var others []string
		for _, r := range answer.GetRegions() {
			if len(names) > 0 && !slices.Contains(names, r.GetRegion()) {
				continue
			}
			list = append(list, newReadinessJSON(r))
			if r.GetState() != "ready" {
				others = append(others, r.GetRegion()+" is "+r.GetState())
			}
		}
		if err := printReadiness(cmd.OutOrStdout(), f, list); err != nil || len(others) == 0 {
			return err
		}
		return fmt.Errorf("region ready: %s", cli.Listed(others))
	})
}

func printReadiness(w io.Writer, f output.Format, list []readinessJSON) error {
	if f == output.JSON {
		return output.Object(w, f, map[string]any{"regions": list})
	}
	err := output.List(w, f, list, []string{"REGION", "STATE", "SHARDS OWNED"}, func(r readinessJSON) []any {
		return []any{r.Region, r.State, r.Owned}
	})
	if err != nil || f != output.Table {
		return err
	}
	if err := printGroups(w, list); err != nil {
		return err
	}
	var lines []string
	for _, r := range list {
		for _, o := range r.Obstacles {
			line := o.Level + ": " + o.Text
			if o.Level == "warning" && len(o.Nodes) > 0 {
				line += " Tried by " + cli.Listed(o.Nodes) + "."
			}
			lines = append(lines, line)
		}
	}
	return output.Text(w, lines...)
}

func printGroups(w io.Writer, list []readinessJSON) error {
	groups := slices.Concat(lists.Map(list, func(r readinessJSON) []groupJSON { return r.Groups })...)
	if len(groups) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return output.List(w, output.Table, groups, []string{"GROUP", "TOPIC", "FROM", "TO", "OFFSETS", "AGE", "LAG"}, func(g groupJSON) []any {
		age := time.Duration(g.AgeMs) * time.Millisecond
		return []any{g.Group, g.Topic, g.Origin, g.region, g.State, age.Round(time.Second).String(), g.Lag}
	})
}
