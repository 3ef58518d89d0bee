package deploycmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/cmd/watershed/internal/setup"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// NewInit returns `watershed init`.
func NewInit() *cobra.Command {
	var o setup.Options
	var dry bool
	var endpoints []string
	cmd := &cobra.Command{
		Use:   "init FILE",
		Short: "Generate a deployment's configuration files from one description",
		Long: "Read a file that describes regions, hosts, Kafka clusters and targets, and generate the deployment's files in a\n" +
			"directory: the configuration and service units of nodes, witness and mirrors, or values for the Helm chart;\n" +
			"certificates and tokens; a script that grants the Kafka ACLs, and one that installs everything. deploy/deployment.yaml\n" +
			"describes every field.\n\n" +
			"Run the command again after each change to the file. It keeps identities and secrets, renews certificates in their\n" +
			"last 90 days, prints what changes, and rejects changes that a running deployment can't apply. Keep the directory, and\n" +
			"keep it secret. The command connects to nothing, except with --check: then it reads the running deployment's jobs, and\n" +
			"writes nothing if the file's residency rules would stop one.",
		Example: "  watershed init rides.yaml\n" +
			"  watershed init rides.yaml --dry-run\n" +
			"  watershed init rides.yaml --check",
		Args: cli.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.File = args[0]
			o.Now = time.Now()
			plan, err := setup.Prepare(o)
			if err == nil && o.Checked {
				err = checkRollout(cmd.Context(), plan, endpoints)
			}
			if err == nil && !dry {
				err = plan.Write()
			}
			if err != nil {
				return fmt.Errorf("init: %w", err)
			}
			lines := plan.Report()
			switch {
			case len(plan.Changes) == 0:
				lines = append(lines, plan.Dir+" is up to date.")
			case dry:
				lines = append(lines, "Nothing was written to "+plan.Dir+".")
			default:
				lines = append(lines, plan.Dir+" is written. Next:")
				for _, command := range plan.Next {
					lines = append(lines, "    "+command)
				}
			}
			return output.Text(cmd.OutOrStdout(), lines...)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Out, "out", "", "the `directory` to write to (default the deployment's name, next to the file)")
	cli.AcceptEdition(cmd)
	f.BoolVar(&dry, "dry-run", false, "only print what would change")
	f.BoolVar(&o.Checked, "check", false, "fail if residency would stop a job of the running deployment")
	f.StringSliceVar(&endpoints, "endpoint", nil, "for --check: nodes' gRPC addresses as `HOST:PORT` (default those in the directory's env)")
	f.StringArrayVar(&o.Removed, "removed", nil, "the `name` of a node or region that you have removed from the running deployment")
	return cmd
}

// checkRollout fails if the plan's files would stop a job, or if the deployment does not say.
func checkRollout(ctx context.Context, plan *setup.Plan, endpoints []string) error {
	if plan.Configs == nil {
		return nil
	}
	if endpoints == nil {
		endpoints = plan.Endpoints
	}
	c, err := client.New(endpoints, client.WithAccess(plan.Access))
	if err != nil {
		return fmt.Errorf("--check: %w", err)
	}
	defer c.Close()
	impact, err := rollout.Check(ctx, c, plan.Configs...)
	if err != nil {
		return fmt.Errorf("--check: can't determine which jobs the new configuration would stop: %w", err)
	}
	plan.Notes = append(plan.Notes, impact.Notes...)
	return impact.Err()
}
