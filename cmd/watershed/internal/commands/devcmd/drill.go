package devcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/cmd/watershed/internal/player"
	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/base/config"
)

// errDrill says that a drill's expectation was not met. The report is on standard output.
var errDrill = errors.New("the drill failed: an expectation was not met (the report on standard output has the details)")

// NewDrill returns `watershed drill`.
func NewDrill() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "drill",
		Short:   "Run failover drills",
		Example: "  watershed drill run examples/drills/region-loss.yaml --page drill.html",
	}, newDrillRun())
}

// drillRun holds the flags of `drill run`.
type drillRun struct {
	endpoints cli.Connection
	data      string
	json      string
	page      string
	config    string
	skipCheck bool
}

func newDrillRun() *cobra.Command {
	var o drillRun
	cmd := &cobra.Command{
		Use:   "run FILE.yaml",
		Short: "Run a drill and check its expectations",
		Long: "Run a drill's steps while clients write, then read everything back and print a report. The drill runs in the\n" +
			"deployment that --endpoint or $WATERSHED_ENDPOINT names, in the one that a `watershed dev` runs on --data, or else in\n" +
			"one that it starts itself. It begins only if every region is ready to take over. If the drill has events, a canary job\n" +
			"measures how long results stopped (RTO), and what was missing from them (RPO). For your own deployment, --config gives\n" +
			"the Kafka credentials, and the commands that stop nodes and cut links. At the end the drill repairs whatever it has\n" +
			"broken, even if it is interrupted. The exit status is 1 if an expectation is not met.",
		Example: "  watershed drill run examples/drills/region-loss.yaml --page drill.html\n" +
			"  watershed drill run examples/drills/planned-flip.yaml --endpoint 10.1.0.1:7401 --config drill.yaml",
		Args: cli.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := o.endpoints.Format(cmd)
			if err != nil {
				return err
			}
			if len(o.endpoints.Endpoints) > 0 && o.data != "" {
				return cli.Usagef("give only one of --endpoint and --data")
			}
			if o.config != "" && (o.data != "" || len(o.endpoints.Addresses()) == 0) {
				return cli.Usagef("--config needs --endpoint: it describes the deployment that --endpoint names")
			}
			if o.endpoints.Timeout <= 0 {
				return cli.Usagef("--timeout %s: want more than 0", o.endpoints.Timeout)
			}
			text, err := os.ReadFile(args[0])
			if err != nil {
				return cli.Usage(fmt.Errorf("drill run: %w", err))
			}
			d, err := drill.Parse(args[0], text)
			if err != nil {
				return cli.Usage(err)
			}
			return o.run(cmd.Context(), args[0], d, f, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.data, "data", "", "the `directory` of a running watershed dev")
	f.StringVar(&o.config, "config", "", "a `FILE` with your deployment's Kafka and commands; see deploy/drill.yaml")
	f.BoolVar(&o.skipCheck, "skip-check", false, "start even if a region is not ready to take over")
	f.StringVar(&o.json, "json", "", "also write the report as JSON to this file")
	f.StringVar(&o.page, "page", "", "also write the report as an HTML page with a timeline to this file")
	o.endpoints.AddFlags(cmd, 20*time.Second, "how long to try to reach the deployment")
	return cmd
}

func (o *drillRun) run(ctx context.Context, file string, d *drill.Drill, f output.Format, stdout, stderr io.Writer) (err error) {
	began := time.Now()
	say := func(format string, args ...any) {
		fmt.Fprintf(stderr, "%5.1fs  %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
	t, end, err := o.target(ctx, file, d, say)
	if err != nil {
		return err
	}
	var r *drill.Report
	defer func() { err = errors.Join(err, end(r != nil && !r.OK)) }()
	d = d.Cast(t.Place)
	if err := d.Check(file, t.Place); err != nil {
		return cli.Usage(err)
	}
	began = time.Now()
	if addresses := o.endpoints.Addresses(); o.data == "" && len(addresses) > 0 {
		say("running in the deployment of %s", strings.Join(addresses, ", "))
	}
	forsaken := o.data == "" && len(o.endpoints.Addresses()) == 0
	p := player.New(t, d, player.Options{Say: say, Forsaken: forsaken, CheckReady: !o.skipCheck})
	if err := p.Play(ctx); ctx.Err() != nil {
		return errors.Join(err, p.Close())
	}
	if r, err = p.Report(ctx); err != nil {
		return err
	}
	if err := o.write(r); err != nil {
		return err
	}
	if err := printDrill(stdout, f, r); err != nil {
		return err
	}
	if !r.OK {
		return fmt.Errorf("%w: %s", errDrill, r.FirstFailure())
	}
	return nil
}

// target returns the deployment to run in, and a function that ends its use.
func (o *drillRun) target(ctx context.Context, file string, d *drill.Drill, say func(string, ...any)) (*player.Target, func(keep bool) error, error) {
	reached := func(t *player.Target, err error) (*player.Target, func(bool) error, error) {
		if errors.Is(err, client.ErrEndpoint) {
			err = cli.Usage(err)
		}
		return t, func(bool) error { return t.Close() }, err
	}
	reaching, cancel := context.WithTimeout(ctx, o.endpoints.Timeout)
	defer cancel()
	if o.data != "" {
		return reached(player.Running(reaching, o.data))
	}
	if addresses := o.endpoints.Addresses(); len(addresses) > 0 {
		clusters, err := o.configure(d)
		if err != nil {
			return nil, nil, cli.Usage(err)
		}
		return reached(player.Connect(reaching, addresses, d.Commands, clusters))
	}
	options, place := player.Planned(d.Deployment)
	options.Offsets = d.Has(drill.Consume)
	if err := d.Cast(place).Check(file, place); err != nil {
		return nil, nil, cli.Usage(err)
	}
	say("starting %s, %d nodes each", strings.Join(options.Regions, ", "), options.Nodes)
	return startDrill(ctx, options, say)
}

// configure reads --config. It gives the drill the commands that it lacks, and returns the regions' clusters.
func (o *drillRun) configure(d *drill.Drill) (map[string]kafka.Config, error) {
	if o.config == "" {
		return nil, nil
	}
	text, err := os.ReadFile(o.config)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	c, err := config.ParseDrill(o.config, text)
	if err != nil {
		return nil, err
	}
	commands := map[drill.Verb]string{
		drill.Kill: c.Commands.Kill, drill.Restart: c.Commands.Restart, drill.Pause: c.Commands.Pause,
		drill.Resume: c.Commands.Resume, drill.Cut: c.Commands.Cut, drill.Heal: c.Commands.Heal,
		drill.Block: c.Commands.Block, drill.Unblock: c.Commands.Unblock,
	}
	maps.Copy(commands, d.Commands)
	d.Commands = commands
	clusters := map[string]kafka.Config{}
	for _, r := range c.Regions {
		clusters[r.Region] = r.Kafka
	}
	return clusters, nil
}

// startDrill starts a deployment in a temporary folder, which is kept if something goes wrong.
func startDrill(ctx context.Context, o dev.Options, say func(string, ...any)) (*player.Target, func(keep bool) error, error) {
	dropAccess()
	dir, err := os.MkdirTemp("", "watershed-drill-")
	if err != nil {
		return nil, nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	o.Data = filepath.Join(dir, "data")
	d, err := dev.Start(ctx, o)
	if err != nil {
		if errors.Is(err, dev.ErrOptions) {
			err = cli.Usage(err)
		}
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	stop := func(keep bool) error {
		say("stopping the deployment")
		d.Stop()
		if keep {
			say("its state and logs are kept in %s", dir)
			return nil
		}
		return os.RemoveAll(dir)
	}
	t, err := player.Of(ctx, d)
	if err != nil {
		return nil, nil, errors.Join(err, stop(false))
	}
	return t, func(keep bool) error { return errors.Join(t.Close(), stop(keep)) }, nil
}

// write writes the report to the requested files.
func (o *drillRun) write(r *drill.Report) error {
	for name, print := range map[string]func(io.Writer) error{
		o.json: func(w io.Writer) error { return output.Object(w, output.JSON, r) },
		o.page: r.Page,
	} {
		if name == "" {
			continue
		}
		f, err := os.Create(filepath.Clean(name))
		if err != nil {
			return fmt.Errorf("drill run: %w", err)
		}
		if err := errors.Join(print(f), f.Close()); err != nil {
			return fmt.Errorf("drill run: %s: %w", name, err)
		}
	}
	return nil
}

func printDrill(w io.Writer, f output.Format, r *drill.Report) error {
	if f != output.Table {
		return output.Object(w, f, r)
	}
	steps := output.NewTable(w, "STEP", "AT", "TOOK", "LONGEST WAIT", "NOTE")
	for _, s := range r.Steps {
		waited := ""
		if s.Waited > 0 {
			waited = seconds(s.Waited)
		}
		steps.Add(s.Step, seconds(s.Began), seconds(s.Took), waited, strings.TrimSpace(s.Note+" "+s.Error))
	}
	if err := steps.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	checks := output.NewTable(w, "EXPECTATION", "WANTED", "FOUND", "VERDICT")
	for _, c := range r.Checks {
		checks.Add(c.What, c.Want, c.Got, map[bool]string{true: "ok", false: "FAILED"}[c.OK])
	}
	if err := checks.Flush(); err != nil {
		return err
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "warning: %s\n", output.Printable(warning))
	}
	for _, p := range r.Problems {
		fmt.Fprintf(w, "problem: %s\n", output.Printable(p))
	}
	_, err := fmt.Fprintf(w, "%s: %s\n", r.Drill, map[bool]string{true: "passed", false: "FAILED"}[r.OK])
	return err
}

func seconds(ms float64) string { return fmt.Sprintf("%.2fs", ms/1000) }
