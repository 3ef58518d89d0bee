package deploycmd

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewUpgrade returns `watershed upgrade`.
func NewUpgrade() *cobra.Command {
	var o cli.Connection
	var to uint32
	var without []string
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Show the storage formats that the nodes support, or raise a region's format",
		Long: "Show which storage formats each node of each region supports, and which one is active. With --to, permanently activate\n" +
			"a format in the endpoint's region: features that need the format start to work, and older builds no longer start. The\n" +
			"other regions follow automatically. Every node of every region must be up and support the format, because the regions\n" +
			"exchange what they write. --without excludes a region that is gone; it must not come back with an older build. A new\n" +
			"deployment begins with the newest format that all its nodes support. docs/upgrade.md describes the whole procedure.",
		Example:           "  watershed upgrade --endpoint 127.0.0.1:7401\n  watershed upgrade --to 2 --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(0),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("to") && to == 0 {
				return cli.Usagef("--to 0: formats begin at 1")
			}
			if to == 0 && len(without) > 0 {
				return cli.Usagef("--without needs --to")
			}
			return o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
				if to > 0 {
					if err := c.Raise(ctx, to, without...); err != nil {
						return fmt.Errorf("upgrade: %w", err)
					}
				}
				t, err := c.Topology(ctx)
				if err != nil {
					return fmt.Errorf("upgrade: %w", err)
				}
				u := newUpgradeJSON(t)
				if f == output.Table {
					return u.table(cmd.OutOrStdout())
				}
				return output.Object(cmd.OutOrStdout(), f, u)
			})
		},
	}
	cmd.Flags().Uint32Var(&to, "to", 0, "the format to activate in the region")
	cmd.Flags().StringArrayVar(&without, "without", nil, "a region that need not support the format, since it is gone (repeatable)")
	o.AddFlags(cmd, 30*time.Second, "how long to try")
	return cmd
}

// upgradeJSON is the state of all regions, beginning with that of the node that answered.
type upgradeJSON struct {
	Region  string              `json:"region"`
	InForce uint32              `json:"in_force"` // the lowest of its shards
	Nodes   []upgradeNodeFormat `json:"nodes"`
	Others  []upgradeRegion     `json:"others"`
}

// upgradeRegion is the state of another region.
type upgradeRegion struct {
	Region  string              `json:"region"`
	InForce *uint32             `json:"in_force"` // null if it did not answer
	Nodes   []upgradeNodeFormat `json:"nodes"`
}

type upgradeNodeFormat struct {
	ID    string  `json:"id"`
	Knows *uint32 `json:"knows"` // null if it did not answer
}

func newUpgradeJSON(t *watershedv1.TopologyResponse) upgradeJSON {
	out := upgradeJSON{Region: t.GetRegion(), Nodes: []upgradeNodeFormat{}, Others: []upgradeRegion{}}
	for _, r := range t.GetRegions() {
		x := newUpgradeRegion(r)
		if r.GetName() != t.GetRegion() {
			out.Others = append(out.Others, x)
			continue
		}
		out.Nodes = x.Nodes
		if x.InForce != nil {
			out.InForce = *x.InForce
		}
	}
	return out
}

func newUpgradeRegion(r *watershedv1.Region) upgradeRegion {
	out := upgradeRegion{Region: r.GetName(), Nodes: []upgradeNodeFormat{}}
	for _, s := range r.GetShards() {
		if format := s.GetFormat(); out.InForce == nil || format < *out.InForce {
			out.InForce = &format
		}
	}
	for _, n := range r.GetNodes() {
		node := upgradeNodeFormat{ID: n.GetId()}
		if format := n.GetFormat(); n.GetUp() && format > 0 {
			node.Knows = &format
		}
		out.Nodes = append(out.Nodes, node)
	}
	return out
}

func (u upgradeJSON) table(w io.Writer) error {
	fmt.Fprintf(w, "region %s, format %d in force\n\n", output.Printable(u.Region), u.InForce)
	t := output.NewTable(w, "REGION", "IN FORCE", "NODE", "KNOWS UP TO")
	for _, r := range append([]upgradeRegion{{u.Region, &u.InForce, u.Nodes}}, u.Others...) {
		if len(r.Nodes) == 0 {
			t.Add(r.Region, formatOf(r.InForce), "", "no answer")
		}
		for _, n := range r.Nodes {
			t.Add(r.Region, formatOf(r.InForce), n.ID, formatOf(n.Knows))
		}
	}
	return t.Flush()
}

func formatOf(format *uint32) string {
	if format == nil {
		return "no answer"
	}
	return strconv.FormatUint(uint64(*format), 10)
}
