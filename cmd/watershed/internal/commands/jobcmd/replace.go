package jobcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/rowdiff"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// replaceOptions holds the flags of `job apply` for files that change a running job.
type replaceOptions struct {
	replace, dryRun       bool
	acceptsMissingHistory bool
	giveUpAfter           time.Duration

	replay   *watershedv1.ReplayRequest // without its file
	switchTo *watershedv1.SwitchRequest // without its names
}

// flags adds them to a command, which checks them before it connects.
func (o *replaceOptions) flags(cmd *cobra.Command) {
	var replaying replayFlags
	others := &cobra.Command{} // holds the flags that mean nothing without these two
	replaying.flags(others)
	switching := o.takeOverFlags(others)
	cmd.Flags().AddFlagSet(others.Flags())
	cmd.Flags().BoolVar(&o.replace, "replace", false, "if a change affects a running job's results: copy or replay its state for the new file, print the diff, and switch")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would change and what that requires, without changing anything")
	cmd.Flags().BoolVar(&o.acceptsMissingHistory, "accept-missing-history", false,
		"start a table, or a view that reads a deployed one, although Kafka has deleted some of its history")
	cmd.PreRunE = func(cmd *cobra.Command, files []string) (err error) {
		others.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Changed && !o.replace && !o.dryRun {
				err = cli.Usagef("--%s needs --replace", f.Name)
			}
		})
		switch {
		case err != nil:
			return err
		case replaying.as != "" && len(files) > 1:
			return cli.Usagef("--as names one generation, so give only one file")
		}
		o.replay, err = replaying.request(cmd)
		if err == nil {
			o.replay.AcceptMissingHistory = o.acceptsMissingHistory
			err = o.prepareSwitch(switching)
		}
		return err
	}
}

// takeOverFlags adds the flags that takeOver goes by.
func (o *replaceOptions) takeOverFlags(cmd *cobra.Command) *switchOptions {
	cmd.Flags().DurationVar(&o.giveUpAfter, "give-up-after", 10*time.Minute, "stop waiting for a replay that has made no progress for this long")
	return switchFlags(cmd)
}

// prepareSwitch checks those flags.
func (o *replaceOptions) prepareSwitch(switching *switchOptions) (err error) {
	if o.giveUpAfter <= 0 {
		return cli.Usagef("--give-up-after %s: want more than 0", o.giveUpAfter)
	}
	o.switchTo, err = switching.request("", "")
	return err
}

// applyAll is what `job apply` does.
func (o *replaceOptions) applyAll(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, p project.Project) error {
	if !o.replace && !o.dryRun {
		return ofJobs.applyAll(ctx, cmd, c, f, p, o.acceptsMissingHistory)
	}
	all, err := openAt(ctx, c, p, o.acceptsMissingHistory)
	if err != nil {
		return err
	}
	opened, err := project.Jobs(all)
	o.switchTo.Together = jobsOf(opened)
	problems := []error{err}
	var changes []change
	replayed := map[*sqljob.File]bool{}
	for _, file := range opened {
		follows := slices.ContainsFunc(changes, func(y change) bool { return y.Replay != "" && slices.Contains(file.Reads, y.Job) })
		x, err := o.foresee(ctx, c, file, follows)
		if unanswered(err) {
			return err
		}
		if err == nil && slices.ContainsFunc(changes, func(y change) bool { return y.Job == x.Job }) {
			err = fmt.Errorf("%s: job %s is already defined in an earlier file", file.Name, x.Job)
		}
		replayed[file] = x.Replay != ""
		changes, problems = append(changes, x), append(problems, err)
	}
	switch err := errors.Join(problems...); {
	case err != nil:
		return fmt.Errorf("nothing was applied: %w", err)
	case o.replay.GetAs() != "" && len(lists.Filter(changes, func(x change) bool { return x.Replay != "" })) > 1:
		return cli.Usagef("--as names one generation, but the file changes several jobs")
	}
	batches, err := batchesOf(ctx, c, opened, replayed)
	if err != nil {
		return err
	}
	if o.dryRun {
		return printChanges(cmd, f, changes)
	}
	return ofJobs.applyEach(cmd, f, batches, func(b batch) ([]applyResult, error) { return o.apply(ctx, cmd, c, f, b) })
}

// jobsOf returns the jobs among some files that were translated from SQL.
func jobsOf(files []*sqljob.File) []string {
	return lists.Map(lists.Filter(files, func(f *sqljob.File) bool { return f.Job != "" }), func(f *sqljob.File) string { return f.Job })
}

// unanswered reports whether a call has failed for want of a node.
func unanswered(err error) bool {
	return status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
}

// change is what applying a file would do.
type change struct {
	File     string   `json:"file"`
	Job      string   `json:"job"`
	Action   string   `json:"action"`  // start, none, update or replace; apply for a pipe
	Changes  []string `json:"changes"` // of the job's meaning
	Updates  []string `json:"updates"` // what else changes
	Replay   string   `json:"replay,omitempty"`
	Running  bool     `json:"replay_runs,omitempty"`
	From     *string  `json:"from,omitempty"`    // absent if it reads the whole log
	Copies   bool     `json:"copies,omitempty"`  // it needs no log
	Records  *int64   `json:"records,omitempty"` // that it would read in the answering region
	Warnings []string `json:"warnings"`

	CopyOf string     `json:"copy_of,omitempty"` // the job whose state a new one would begin with
	Inputs []inputWay `json:"inputs,omitempty"`
	replays.SinkChanges
}

// ask asks for the replay that a file needs. The answer is nil if no such job runs, and names no generation if it needs none.
func (o *replaceOptions) ask(ctx context.Context, c *client.Client, file *sqljob.File, dryRun bool) (*watershedv1.ReplayResponse, error) {
	if file.Several && file.Pipe {
		return nil, nil
	}
	if j, err := ofJobs.parse(file.Name, file.Text); err == nil {
		if _, err := c.ShowJobBriefly(ctx, j.Name); status.Code(err) == codes.NotFound { // a failed Replay would leave a line in the audit log
			return nil, nil
		}
	}
	in := proto.CloneOf(o.replay)
	in.FileName, in.File, in.IfChanged, in.DryRun = file.Name, file.Text, true, dryRun
	in.ThenSwitch = o.switchTo
	answer, err := c.ReplayJob(ctx, in)
	switch status.Code(err) {
	case codes.OK, codes.NotFound:
		return answer, nil
	case codes.InvalidArgument: // it names the file
		return nil, err
	}
	return nil, fmt.Errorf("replay %s: %w", file.Label(), err)
}

// foresee returns what applying a file would do, or why it would be refused. follows says that a view which it reads is replaced first.
func (o *replaceOptions) foresee(ctx context.Context, c *client.Client, file *sqljob.File, follows bool) (x change, _ error) {
	answer, err := o.ask(ctx, c, file, true)
	if err != nil {
		return x, err
	}
	r := newReplayJSON(answer, file)
	x.File, x.Job, x.Changes, x.Updates, x.Warnings = file.Name, r.Job, r.Changes, orEmpty(answer.GetUpdates()), r.Warnings
	x.SinkChanges = replays.SinkChangesOf(answer.GetSinks())
	switch {
	case r.Replay != "":
		x.Action, x.Replay, x.Running, x.From, x.Copies, x.Records = "replace", r.Replay, !r.Begun, r.From, r.Copies, answer.Records
		x.Inputs = r.Inputs
		return x, nil
	case file.Pipe:
		x.Action = "apply"
	case answer == nil && follows: // what it can copy is not known yet, and its batch checks the rest
		x.Job, x.Action = file.Job, "start"
		return x, nil
	case answer == nil:
		x.Action = "start"
	case len(x.Updates) == 0:
		x.Action = "none"
	default:
		x.Action = "update"
	}
	found, err := ofJobs.of(file).checkThere(ctx, c, file)
	if err != nil {
		return x, err
	}
	x.Job, x.Warnings = found.name(), append(x.Warnings, found.Warnings...)
	x.CopyOf = found.CopyOf
	return x, errRefused(found)
}

func printChanges(cmd *cobra.Command, f output.Format, list []change) error {
	if f != output.Table {
		return output.Objects(cmd.OutOrStdout(), f, list)
	}
	var warnings sharedWarnings
	for _, x := range list {
		warnings.add(x.Job, x.Warnings)
	}
	warnings.print(cmd)
	return output.Text(cmd.OutOrStdout(), slices.Concat(lists.Map(list, change.lines)...)...)
}

func (x change) lines() []string {
	head := fmt.Sprintf("%s: job %s ", x.File, x.Job)
	sinks := lists.Map(x.SinkChanges.Lines(), func(line string) string { return "  " + line })
	switch x.Action {
	case "start":
		if x.CopyOf != "" {
			return []string{head + "is new, and would start with a copy of the state of " + x.CopyOf}
		}
		return []string{head + "is new, and would start"}
	case "apply":
		return []string{fmt.Sprintf("%s: pipe %s would be applied", x.File, x.Job)}
	case "none":
		return []string{head + "would be unchanged"}
	case "update":
		return append([]string{head + "would change in place: " + strings.Join(x.Updates, ", ")}, sinks...)
	}
	takes := fmt.Sprintf("a replay from %s, as %s", replayJSON{From: x.From, Copies: x.Copies}.from(), x.Replay)
	if x.Running {
		takes += ", which runs already"
	} else if x.Records != nil {
		takes += fmt.Sprintf(": about %d records in this region", *x.Records)
	}
	lines := []string{head + "needs --replace, because the change affects its results", "  changes: " + cli.Listed(slices.Concat(x.Changes, x.Updates)), "  takes:   " + takes}
	return slices.Concat(lines, lists.Map(x.Inputs, inputWay.line), sinks)
}

// replacement is what --replace has done to a job.
type replacement struct {
	Replay replayJSON   `json:"replay"`
	Diff   *diffJSON    `json:"diff"` // null if the rows could not be compared
	Switch switchResult `json:"switch"`

	generation *watershedv1.Generation // nil if the job needs no replay
	switched   bool
	sinks      replays.SinkChanges
}

// apply replaces the jobs whose files need that, and then applies all files, which confirms that they serve.
func (o *replaceOptions) apply(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, b batch) ([]applyResult, error) {
	var all []*replacement
	for _, file := range b {
		r, err := o.begin(ctx, cmd, c, f, file)
		if err != nil {
			return nil, o.stopped(ctx, cmd, c, b, all, err)
		}
		all = append(all, r)
	}
	if err := o.takeOver(ctx, cmd, c, f, lists.Filter(all, (*replacement).replays)); err != nil {
		return nil, o.stopped(ctx, cmd, c, b, all, err)
	}
	results, err := ofJobs.applyBatch(ctx, c, b)
	if err != nil {
		return nil, o.stopped(ctx, cmd, c, b, all, err)
	}
	for i, r := range all {
		if r.replays() {
			results[i].Changed = true
			results[i].Replaced, results[i].SinkChanges = r, r.sinks
		} else {
			results[i].Warnings = append(results[i].Warnings, r.Replay.Warnings...)
		}
	}
	warnOfResults(cmd, f, results)
	return results, nil
}

func (r *replacement) replays() bool { return r.generation != nil }

// stopped switches a batch's jobs back after a refusal, so that none serves its new meaning without the others. Replays go on, since
// they change no row. After an interrupt, or without an answer, it only says what stands.
func (o *replaceOptions) stopped(ctx context.Context, cmd *cobra.Command, c *client.Client, b batch, all []*replacement, err error) error {
	refused := ctx.Err() == nil && !unanswered(err) && !errors.Is(err, client.ErrNoAnswer)
	var standing []*replacement
	for _, r := range all {
		if len(b) == 1 || !refused || !r.Switch.Changed {
			standing = append(standing, r)
		} else if failed := o.switchBack(ctx, cmd, c, r); failed != nil {
			standing = append(standing, r)
			err = fmt.Errorf("%w\njob %s is not switched back to its previous version: %w", err, r.Replay.Job, failed)
		} else {
			err = fmt.Errorf("%w\njob %s is switched back to its previous version, because the jobs that are replaced together could not all be switched", err, r.Replay.Job)
		}
	}
	return stoppedAmong(ctx, cmd, b, standing, err)
}

func (o *replaceOptions) switchBack(ctx context.Context, cmd *cobra.Command, c *client.Client, r *replacement) error {
	ctx, cancel := context.WithTimeout(ctx, o.giveUpAfter)
	defer cancel()
	shown, err := c.ShowJobBriefly(ctx, r.Replay.Job)
	if err != nil {
		return err
	}
	if !bytes.Equal(shown.GetJob().GetGeneration(), r.generation.GetId()) {
		return errors.New("another client has switched the job to a different version in the meantime; check the job with `watershed job show` before you try again")
	}
	undo := &watershedv1.SwitchRequest{Name: r.Replay.Job, Undo: true, Without: o.switchTo.GetWithout(), Together: o.switchTo.GetTogether()}
	back, err := switchJob(ctx, cmd, c, undo, true)
	cli.Warn(cmd, r.Replay.Job, back.Warnings)
	return err
}

// stoppedAmong says what an error leaves of a batch's replacements.
func stoppedAmong(ctx context.Context, cmd *cobra.Command, b batch, all []*replacement, err error) error {
	var switched, replaying []string
	for _, r := range lists.Filter(all, (*replacement).replays) {
		if r.switched {
			switched = append(switched, r.Replay.Job)
			continue
		}
		replaying = append(replaying, r.Replay.Replay)
		if ctx.Err() != nil {
			cli.Tell(cmd, r.Replay.Replay+" goes on: run the command again to continue, or end it with watershed job delete "+r.Replay.Replay)
		}
	}
	if len(b) == 1 || (switched == nil && replaying == nil) {
		return err
	}
	return fmt.Errorf("%w\njobs replaced: %s; still reprocessing their input: %s. Run the command again to replace the remaining jobs", err,
		cmp.Or(strings.Join(switched, ", "), "none"), cmp.Or(strings.Join(replaying, ", "), "none"))
}

// begin begins the replay that a file needs, if it needs one.
func (o *replaceOptions) begin(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, file *sqljob.File) (*replacement, error) {
	answer, err := o.ask(ctx, c, file, false)
	if err != nil {
		return nil, err
	}
	r := &replacement{Replay: newReplayJSON(answer, file), sinks: replays.SinkChangesOf(answer.GetSinks())}
	if r.Replay.Replay == "" {
		return r, nil
	}
	r.generation = replays.Of(answer)
	cli.Tell(cmd, fmt.Sprintf("%s: %s changed; %s %s from %s", r.Replay.Job, cli.Listed(r.Replay.Changes), r.Replay.Replay,
		map[bool]string{true: "replays", false: "is replaying already,"}[r.Replay.Begun], r.Replay.from()))
	r.Replay.tellWays(cmd)
	if f == output.Table {
		cli.Warn(cmd, r.Replay.Replay, r.Replay.Warnings)
	}
	return r, nil
}

// takeOver switches no job before all replays have caught up.
func (o *replaceOptions) takeOver(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, all []*replacement) error {
	for _, r := range all {
		if err := o.compare(ctx, cmd, c, f, r); err != nil {
			return err
		}
	}
	for _, r := range all {
		if err := o.switchOver(ctx, cmd, c, f, r); err != nil {
			return err
		}
	}
	return nil
}

// await waits until a replay has caught up.
func (o *replaceOptions) await(ctx context.Context, cmd *cobra.Command, c *client.Client, r *replacement) error {
	follower := replays.Follower{Show: c.ShowJobBriefly, Tell: func(line string) { cli.Tell(cmd, line) }, GiveUpAfter: o.giveUpAfter,
		Without: o.switchTo.GetWithout()}
	if err := follower.Await(ctx, r.generation); err != nil {
		return fmt.Errorf("replace %s: %w", r.Replay.Job, err)
	}
	return nil
}

// compare waits for a replay, and compares its rows with the job's.
func (o *replaceOptions) compare(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, r *replacement) (err error) {
	if err := o.await(ctx, cmd, c, r); err != nil {
		return err
	}
	name := r.Replay.Job
	// The diff informs, and decides nothing: the rows of a changed job are meant to differ.
	r.Diff, err = diffGenerations(ctx, c, rowdiff.Request{Old: name, New: r.Replay.Replay, Samples: diffSamples})
	if err != nil && ctx.Err() == nil {
		cli.Warn(cmd, name, []string{err.Error()})
	} else if err == nil && f == output.Table {
		if err := r.Diff.print(cmd.OutOrStdout(), f); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout())
	}
	return nil
}

func (o *replaceOptions) switchOver(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, r *replacement) (err error) {
	if err := o.await(ctx, cmd, c, r); err != nil { // a switch goes by the name, which another replay may have taken since
		return err
	}
	in := proto.CloneOf(o.switchTo)
	in.Name = r.Replay.Job
	in.To = r.Replay.Replay
	patient, cancel := context.WithTimeout(ctx, o.giveUpAfter)
	defer cancel()
	r.Switch, err = switchJob(patient, cmd, c, in, true)
	if err != nil {
		return fmt.Errorf("%w; the new job version keeps reprocessing its input in the background: once the cause is removed, run the same command again to switch to it", err)
	}
	r.switched = true
	if f == output.Table {
		cli.Warn(cmd, r.Replay.Job, r.Switch.Warnings)
	}
	return nil
}
