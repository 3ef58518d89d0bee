package deploycmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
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
			"a format in the endpoint's region: jobs can be created and changed again, and older builds no longer start. The\n" +
			"other regions follow automatically, and the command waits up to 10 seconds for them. Every node of every region must be up\n" +
			"and support the format, because the regions exchange what they write. --without excludes a region that is gone; it must\n" +
			"not come back with an older build. A new deployment begins with the newest format.\n" +
			"Once that is active, the command names the jobs whose earlier rows may be wrong, each with the command that replays it.\n" +
			"docs/upgrade.md describes the whole procedure.",
		Example:           "  watershed upgrade --endpoint 127.0.0.1:7401\n  watershed upgrade --to 20 --endpoint 127.0.0.1:7401",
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
				u, err := awaitRegions(ctx, c.Topology, to, without)
				if err != nil {
					return fmt.Errorf("upgrade: %w", err)
				}
				if u.InForce >= format.Newest {
					defer adviseReplays(ctx, cmd, c)
				}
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

// followWithin bounds the wait for the other regions. They look for a raise every two seconds.
const followWithin = 10 * time.Second

// awaitRegions returns the state of all regions once they have followed a raise, because until then the next command of a script would
// find the former format. A region that is late is no failure: the raise stands, and the state shows who lacks it.
func awaitRegions(ctx context.Context, look func(context.Context) (*watershedv1.TopologyResponse, error), format uint32, without []string) (upgradeJSON, error) {
	t, err := look(ctx)
	if err != nil {
		return upgradeJSON{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, followWithin)
	defer cancel()
	u := newUpgradeJSON(t)
	for u.awaits(format, without) && clock.Sleep(ctx, 100*time.Millisecond) {
		if t, err := look(ctx); err == nil {
			u = newUpgradeJSON(t)
		}
	}
	return u, nil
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

// awaits reports whether another region that responds is below a format. It ignores the regions in without.
func (u upgradeJSON) awaits(format uint32, without []string) bool {
	return slices.ContainsFunc(u.Others, func(r upgradeRegion) bool {
		return r.InForce != nil && *r.InForce < format && !slices.Contains(without, r.Region)
	})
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
