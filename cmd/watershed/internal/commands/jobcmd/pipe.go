package jobcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/jobfile"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var ofPipes = registered{"pipe", job.LoadPipe, (*client.Client).ValidatePipe, (*client.Client).ApplyPipe, (*client.Client).DeletePipe}

// NewPipe returns `watershed pipe`.
func NewPipe() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "pipe",
		Short: "Manage pipes: projections or UDFs from one topic to another",
		Long: "A pipe calls a user-defined function (UDF) for each record of one topic, and writes the results to another topic\n" +
			"exactly once. The UDF may call a model, a service or a clock. A pipe that only filters records and computes fields\n" +
			"needs no UDF, and can be written in SQL: CREATE SINK ... AS SELECT. The capture of a database is listed as the pipe\n" +
			"KIND:TARGET, for as long as jobs read its tables.",
		Example: "  watershed pipe apply scores.yaml --endpoint 127.0.0.1:7401",
	}, ofPipes.validates(&cobra.Command{
		Use:   "validate FILE...",
		Short: "Validate pipe files, without starting anything",
		Long: "Validate pipe files, and print each problem with file, line and column. With an endpoint, that node validates the\n" +
			"files, and also checks the topics and the UDF. A file whose name ends in .sql is a pipe in SQL.",
		Example: "  watershed pipe validate scores.yaml",
	}), jobfile.Applies(&cobra.Command{
		Use:   "apply FILE...",
		Short: "Start or update pipes in every region",
		Long: "Apply pipe files. Each region runs the pipe over its own topics. A running pipe accepts a changed file, such as one\n" +
			"with a new version of its UDF, and continues from its current offsets; only its topics and format can't change. A file\n" +
			"whose name ends in .sql is a pipe in SQL.",
		Example: "  watershed pipe apply scores.yaml --endpoint 127.0.0.1:7401\n  watershed pipe apply large-orders.sql",
	}, "pipe", applyPipes), newPipeList(), newPipeShow(), newPipePause(), newPipeResume(), newPipeSnapshot(), ofPipes.deletes(&cobra.Command{
		Use:   "delete NAME",
		Short: "Stop and delete a pipe in every region",
		Long: "Stop and delete a pipe in every region. The records that it has written remain. If you apply the pipe again, it starts\n" +
			"at the beginning of its topic, and writes everything again.",
		Example:           "  watershed pipe delete scores --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteNames((*client.Client).ListPipes),
	}))
}

func applyPipes(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, p project.Project) error {
	return ofPipes.applyAll(ctx, cmd, c, f, p, false)
}

// pipeJSON is a pipe in the output.
type pipeJSON struct {
	Pipe       string            `json:"pipe"`
	Generation string            `json:"generation"`
	State      string            `json:"state"` // running or paused
	From       string            `json:"from"`
	To         string            `json:"to"`
	Function   string            `json:"function"`
	Version    uint16            `json:"version"`
	Sources    []pipeSourceJSON  `json:"sources"`
	Warnings   []string          `json:"warnings"`
	LeftOut    []jobview.LeftOut `json:"left_out,omitempty"`
	Stalls     []jobview.Stall   `json:"stalls,omitempty"`
	File       string            `json:"file,omitempty"`
	SQL        string            `json:"sql,omitempty"`
	Capture    *captureJSON      `json:"capture,omitempty"`
}

// pipeSourceJSON is how far a pipe has come in a source. Only the source's own region knows Behind, Worker and State.
type pipeSourceJSON struct {
	Source   string `json:"source"`
	Offset   int64  `json:"offset"`
	Behind   *int64 `json:"behind"`
	Written  uint64 `json:"written"` // records that gave rows
	Filtered uint64 `json:"filtered"`
	Invalid  uint64 `json:"invalid"`
	Worker   string `json:"worker"`
	State    string `json:"state"` // running, idle, paused, waiting, stopped, sealed or elsewhere
	Why      string `json:"why"`   // it waits or is stopped
}

func newPipeJSON(j *watershedv1.Job) pipeJSON {
	as := jobview.NewJob(j)
	out := pipeJSON{Pipe: as.Name, Generation: as.Generation, State: as.State,
		Sources: []pipeSourceJSON{}, Warnings: as.Warnings, LeftOut: as.LeftOut, Stalls: as.Stalls}
	if p, err := job.LoadPipe(as.Name, j.GetFile()); err == nil { // a newer build may have applied it, or the caller may not read it
		in := p.Last().Inputs[0]
		out.From, out.To = in.Topic, p.Forwards()
		if in.Process != nil {
			out.Function, out.Version = in.Process.Call(), in.Process.Version
		}
	}
	var all, invalid uint64
	for i, s := range as.Sources {
		src := pipeSourceJSON{Source: s.Name(), Offset: s.Offset, Behind: s.Behind, Written: s.Counted, Filtered: s.Filtered, Invalid: s.Invalid,
			Worker: s.Worker, State: s.State()}
		switch {
		case s.Stopped != "":
			src.State, src.Why = "stopped", s.Stopped
		case s.Sealed, s.Paused:
		case j.GetSources()[i].GetTroubled():
			src.State, src.Why = "waiting", s.Waits
		case s.Worker == "":
			src.State = "elsewhere"
		}
		all, invalid = all+s.Counted+s.Filtered+s.Invalid, invalid+s.Invalid
		out.Sources = append(out.Sources, src)
	}
	if invalid > 0 && invalid == all && !jobview.SaysWhyInvalid(out.LeftOut) {
		out.Warnings = append(out.Warnings, fmt.Sprintf("all %d records are invalid: the headers in a topic at side_outputs.invalid say why", all))
	}
	return out
}

// does says what a pipe does, as far as its file is known.
func (p pipeJSON) does() string {
	switch {
	case p.From == "":
		return "is " + output.Printable(p.State)
	case p.Function == "": // it selects or copies
		return fmt.Sprintf("writes from %s to %s", p.From, p.To)
	}
	return fmt.Sprintf("writes from %s to %s, through %s version %d", p.From, p.To, p.Function, p.Version)
}

func newPipeList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the pipes",
		Long:    "List the pipes by name, with their progress in the region that you connect to.",
		Example: "  watershed pipe list --endpoint 127.0.0.1:7401",
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		pipes, err := c.ListAllPipes(ctx)
		if err != nil {
			return fmt.Errorf("list pipes: %w", err)
		}
		captures, err := listCaptures(ctx, c)
		if err != nil {
			return fmt.Errorf("list captures: %w", err)
		}
		list := lists.Map(pipes, newPipeJSON)
		if f != output.Table {
			return output.Objects(cmd.OutOrStdout(), f, append(list, captures...))
		}
		t := output.NewTable(cmd.OutOrStdout(), "PIPE", "FROM", "TO", "FUNCTION", "VERSION", "SOURCES", "HELD", "BEHIND", "STATE")
		for i, p := range list {
			held := lists.Count(p.Sources, func(s pipeSourceJSON) bool { return s.Why != "" })

			t.Add(p.Pipe, p.From, p.To, p.Function, p.Version, len(p.Sources), held, jobview.NewJob(pipes[i]).Behind(), p.State)
			cli.Warn(cmd, p.Pipe, p.Warnings)
		}
		for _, p := range captures {
			held := lists.Count(p.Capture.Tables, func(t capturedTableJSON) bool { return t.State == "stopped" })
			t.Add(p.Pipe, p.From, "", "", "", len(p.Capture.Tables), held, jobview.Size(float64(p.Capture.LagBytes)), p.State)
			cli.Warn(cmd, p.Pipe, p.Warnings)
		}
		return t.Flush()
	})
}

func newPipeShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show a pipe: its sources, counts and file",
		Long: "Show a pipe's progress in each partition, its record counts by outcome, and what a partition is waiting for. A region\n" +
			"knows the last of these only for its own partitions. With --output json or jsonl, also print the pipe's file. For a\n" +
			"capture, such as postgres:shop, show its lag, the log that it holds, and the progress of snapshots.",
		Example:           "  watershed pipe show scores --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteNames((*client.Client).ListPipes),
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		if namesCapture(args[0]) {
			return showCapture(ctx, cmd, c, f, args[0])
		}
		answer, err := c.ShowPipe(ctx, args[0])
		if err != nil {
			return fmt.Errorf("show %s: %w", args[0], err)
		}
		p := newPipeJSON(answer)
		p.File = string(answer.GetFile())
		p.SQL = answer.GetSql()
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, p)
		}
		cli.Warn(cmd, p.Pipe, p.Warnings)
		fmt.Fprintf(cmd.OutOrStdout(), "pipe %s %s\n\n", output.Printable(p.Pipe), p.does())
		t := output.NewTable(cmd.OutOrStdout(), "SOURCE", "OFFSET", "BEHIND", "WRITTEN", "FILTERED", "INVALID", "WORKER", "STATE")
		for _, s := range p.Sources {

			if s.Why != "" {
				s.State += ": " + s.Why
			}
			t.Add(s.Source, s.Offset, s.Behind, s.Written, s.Filtered, s.Invalid, s.Worker, s.State)
		}
		if err := t.Flush(); err != nil {
			return err
		}
		if err := output.Text(cmd.OutOrStdout(), append(lists.Map(p.LeftOut, jobview.LeftOut.Line), jobview.StallLines(p.Stalls)...)...); err != nil {
			return err
		}
		return printSQL(cmd, p.SQL)
	})
}
