package lifecycle

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// startedWithin is how long a replay waits for this node to hear of the generation that it replaces.
const startedWithin = time.Second

// errNoEdit ends an edit of a Lineage that has nothing to enter.
var errNoEdit = errors.New("the job needs no change (not a failure)")

// replayCall is one call of Replay.
type replayCall struct {
	Call
	in  *watershedv1.ReplayRequest
	out *watershedv1.ReplayResponse
}

// Replay begins a new generation of a job, or changes the rate of the one that has begun. The request's file is no SQL.
func (m *Manager) Replay(ctx context.Context, in *watershedv1.ReplayRequest) (*watershedv1.ReplayResponse, error) {
	c := replayCall{Call{Manager: m, ForReplay: true}, in, &watershedv1.ReplayResponse{}}
	l, err := c.lineage(ctx)
	if err != nil {
		return nil, err
	}
	_, replays := l.Replay()
	replays = replays && !l.Rescaling()
	if !replays && c.needless(l) {
		return c.out, nil
	}
	raised, _ := m.o.Workflows.Raised(ctx)
	if !raised && !replays { // a replay that runs may still get another rate
		return nil, workflow.ErrNotRaised
	}
	var ofShards []string
	changed, unreadable := job.LoadJob(c.fileName(), in.GetFile())
	if raised && !in.GetDryRun() {
		if unreadable == nil && changed.Name == l.Job {
			ofShards = m.widenForChange(ctx, changed)
		}
		m.yieldRescale(ctx, l.Job)
	}
	for again := true; again; {
		l, err = m.o.Workflows.SwapLineage(ctx, l.Job, func(l *catalog.Lineage, _ *catalog.Generation) (command catalog.Command, err error) {
			command, again, err = c.next(ctx, l, raised)
			return command, err
		})
		switch {
		case errors.Is(err, errNoEdit):
			again = false
		case err != nil:
			return nil, err
		default:
			if c.out.GetBegun() && !again {
				l.Generations[len(l.Generations)-1].ID = l.At // a generation's id is that of the entry that began it
			}
			c.out.Lineage = LineageMessage(l)
		}
		if !in.GetDryRun() {
			c.out.Missing = m.o.Workflows.AwaitLineage(ctx, l)
		}
	}
	c.out.Warnings = append(c.out.Warnings, ofShards...)
	if unreadable == nil && c.out.GetBegun() && !in.GetDryRun() { // without a file its pipes run already
		copying, err := m.startCopies(ctx, changed)
		if err != nil {
			return nil, m.lacksCopies(changed, err)
		}
		c.out.Warnings = append(copying, c.out.Warnings...)
		return c.out, nil
	}
	return c.out, nil
}

// lineage checks the request, and returns the Lineage of the job that it is about.
func (c replayCall) lineage(ctx context.Context) (none catalog.Lineage, _ error) {
	name := c.in.GetName()
	switch as := c.in.GetAs(); {
	case as != "" && !strict.IsName(as):
		return none, status.Errorf(codes.InvalidArgument, "the name of the replay is %q; expected %s", strict.Shorten(as), strict.NameExpected)
	case c.in.GetRate() < 0:
		return none, status.Error(codes.InvalidArgument, "the rate is negative; expected 0 or more records per second")
	case name == "" && len(c.in.GetFile()) == 0:
		return none, status.Error(codes.InvalidArgument, "a replay needs a job's name or its file")
	case name == "":
		j, err := job.LoadJob(c.fileName(), c.in.GetFile())
		if err != nil {
			return none, status.Error(codes.InvalidArgument, err.Error())
		}
		name = j.Name
	}
	if !c.byDeployment(ctx) {
		if err := c.o.Guard.NeedJob(ctx, name); err != nil {
			return none, err
		}
	}
	ref, err := c.FindJob(ctx, name)
	switch {
	case err != nil:
		return none, err
	case ref.Only && ref.Plain():
		return none, status.Errorf(codes.NotFound, "there is no job %q", name)
	case ref.Only:
		return none, status.Errorf(codes.InvalidArgument, "%s is one version of job %s, and only a job can be replayed: give the job's name", name, ref.Lineage.Job)
	case job.PinsAPipe(ref.Entry.Pinned):
		return none, status.Errorf(codes.FailedPrecondition, "%s is a pipe (a stateless topic-to-topic job), which can't be replayed: it would write its records again", name)
	}
	return ref.Lineage, nil
}

// byDeployment reports whether a grant on the deployment allows the call. That holds only for the file that runs: its author had the
// grants on all that it reads and writes.
func (c replayCall) byDeployment(ctx context.Context) bool {
	return c.o.Guard.ByDeployment(ctx) && len(c.in.GetFile()) == 0
}

// checkAgain is Call.check for the file of a replay.
func (c replayCall) checkAgain(ctx context.Context, name string, file []byte) (*plan.Plan, findings) {
	if !c.byDeployment(ctx) {
		return c.check(ctx, c.fileName(), file)
	}
	j, found := c.check(c.o.Guard.Checked(ctx), c.fileName(), file)
	if j == nil && !c.o.Guard.ReadsResults(ctx, name) { // problems quote the file
		found.problems = []string{fmt.Sprintf("the file of job %s can't be replayed as it is: %s", name, c.o.Guard.Withhold(strings.Join(found.problems, "\n")))}
	}
	return j, found
}

func (c replayCall) fileName() string { return cmp.Or(c.in.GetFileName(), "job.yaml") }

// file returns the file of the request, or else that of the serving generation.
func (c replayCall) file(serving catalog.Entry) []byte {
	if len(c.in.GetFile()) == 0 {
		return serving.File
	}
	return c.in.GetFile()
}

// translatedAnew returns the file of the request, or else a new translation of the serving generation's SQL, or else its file.
func (c replayCall) translatedAnew(ctx context.Context, serving *plan.Plan) (*sqljob.File, error) {
	if len(c.in.GetFile()) > 0 {
		return &sqljob.File{Text: c.in.GetFile()}, nil
	}
	f, err := sqljob.Retranslate(ctx, serving)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, status.Errorf(codes.FailedPrecondition, "the SQL of job %s is refused for a new generation, as `watershed job show %[1]s` explains: "+
			"correct it, and pass it with --job", serving.Name)
	case f == nil || sourcemap.Same(f.Text, serving.File):
		f = &sqljob.File{Text: serving.File}
	}
	text, err := sharing.KeepOutward(f.Text, serving)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "keep the sinks of job %s as they are: %v", serving.Name, err)
	}
	return &sqljob.File{Text: text, Warnings: f.Warnings}, nil
}

// needless reports whether the request wants a replay only for a new meaning, and the file has none. It then fills in the answer.
func (c replayCall) needless(l catalog.Lineage) bool {
	e, _ := c.o.Router.State(0).Catalog().Job(l.Serving().Name)
	if !c.in.GetIfChanged() {
		return false
	}
	// For a new generation even the same file may mean something else, which is no change of the user's.
	old, errOld := job.Load(e.Name, e.File, e.Pinned)
	j, err := job.Load(c.fileName(), c.file(e), e.Pinned)
	if errOld == nil && err == nil {
		j, err = job.KeepTopics(c.fileName(), j, old)
	}
	if errOld != nil || err != nil || j.Name != l.Job || j.Meaning() != old.Meaning() {
		return false
	}
	_, c.out.Updates = old.Changes(j)
	c.out.Sinks = sinkChanges(old, j)
	c.out.Lineage = LineageMessage(l)
	return true
}

// next returns the next command that the request needs, or errNoEdit, and whether another may follow. It fills in the answer.
func (c replayCall) next(ctx context.Context, l *catalog.Lineage, raised bool) (_ catalog.Command, more bool, err error) {
	c.out.Reset()
	if yields(l.Rescale) && c.in.GetDryRun() {
		*l = l.Without(l.Rescale.To)
	} else if l.Rescaling() {
		return nil, false, status.Errorf(codes.FailedPrecondition, "job %s: %v", l.Job, l.ErrRescaling())
	}
	var j *plan.Plan
	var plan replayPlan
	if running, replays := l.Replay(); !c.needless(*l) {
		if j, plan, err = c.plan(ctx, *l); err != nil {
			return nil, false, err
		}
	} else if replays && c.in.GetAbandon() {
		plan.abandon = running.ID
	} else if replays {
		c.out.Warnings = []string{fmt.Sprintf("its replay %s goes on: watershed job delete %[1]s", running.Name)}
	}
	// All is checked before the other replay is deleted.
	var commands []catalog.Command
	if plan.abandons() {
		*l = l.Without(plan.abandon)
		commands = append(commands, &catalog.SetLineage{Lineage: l.Clone()})
	}
	after := l.Clone()
	switch {
	case j == nil, slices.Contains(after.Generations, plan.replay):
	case plan.begins() && !raised:
		return nil, false, workflow.ErrNotRaised
	case plan.begins():
		begin, err := c.begin(ctx, &after, j, plan)
		if err != nil {
			return nil, false, err
		}
		commands = append(commands, begin)
	default: // another rate
		after.Generations[len(after.Generations)-1] = plan.replay
		commands = append(commands, &catalog.SetLineage{Lineage: after})
	}
	if j != nil {
		c.addBacklog(ctx, j, plan.replay)
	}
	c.out.Lineage = LineageMessage(after)
	if len(commands) == 0 || c.in.GetDryRun() {
		return nil, false, errNoEdit
	}
	if len(commands) == 1 {
		*l = after
	}
	return commands[0], len(commands) > 1, nil
}

// addBacklog says in the answer what a replay reads of its topics.
func (c replayCall) addBacklog(ctx context.Context, j *plan.Plan, g catalog.Generation) {
	read := lists.Filter(j.Sources(), func(in plan.Input) bool { return !backfill.Way(c.out.Inputs[in.Index].GetWay()).Inherits() })
	c.out.Copies = len(read) == 0
	if c.in.GetDryRun() && c.out.GetBegun() && !c.out.Copies {
		if n, err := c.o.Coordinator.Backlog(ctx, j, g, read); err == nil { // check has warned of a log that does not answer
			c.out.Records = &n
		}
	}
}

// ask gathers what decides a replay, except for its file.
func (c replayCall) ask(ctx context.Context, l catalog.Lineage) (replayAsk, error) {
	a := replayAsk{in: c.in, now: time.Now().UnixMilli()}
	if err := c.o.Router.Replica(0).Await(ctx, startedWithin, func(st *shard.State) bool {
		a.reg, a.serving = st.Catalog(), st.Generation(l.Serving().ID)
		return a.serving != nil
	}); err != nil {
		return a, status.Errorf(codes.Unavailable, "job %s has not started in %s yet: try again later", l.Job, c.o.Region)
	}
	a.inherits = len(unreadable(c.o.Router.State(0), a.serving)) > 0
	a.serving = c.withLeastHorizon(ctx, a.serving)
	return a, nil
}

// withLeastHorizon gives a Keyless generation the horizon of the shards that have its keys, which waits for sinks. It leaves out those that don't answer.
func (m *Manager) withLeastHorizon(ctx context.Context, g *shard.Generation) *shard.Generation {
	if !g.Keyless {
		return g
	}
	ctx, cancel := context.WithTimeout(ctx, timing.LeaderSearch)
	defer cancel()
	least := *g
	for _, id := range g.Shards.IDs() {
		if at, err := m.o.Router.Points(ctx, id, g.ID); err == nil && at.Known {
			least.Horizon = min(least.Horizon, at.Horizon)
		}
	}
	return &least
}

// plan checks the file, and decides the replay.
func (c replayCall) plan(ctx context.Context, l catalog.Lineage) (_ *plan.Plan, plan replayPlan, err error) {
	a, err := c.ask(ctx, l)
	if err != nil {
		return nil, plan, err
	}
	file, err := c.translatedAnew(ctx, a.serving.Plan)
	if err != nil {
		return nil, plan, err
	}
	var found findings
	a.job, found = c.checkAgain(ctx, l.Job, file.Text)
	c.out.Warnings = append(found.warnings, file.Warnings...)
	if a.job == nil {
		return nil, plan, found.refusal(codes.InvalidArgument)
	}
	if a.job.Name != l.Job {
		return nil, plan, status.Errorf(codes.InvalidArgument, "the file %s defines job %s, but the replay is for job %s", c.fileName(), a.job.Name, l.Job)
	}
	if a.checkStartups() != nil { // an earlier translation lacks the startups of its SQL
		if f, _ := sqljob.Retranslate(ctx, a.serving.Plan); f != nil {
			a.anew, _ = f.Plan()
		}
	}
	if plan, err = a.plan(l); err != nil {
		return nil, plan, status.Error(codes.FailedPrecondition, err.Error())
	}
	if err := c.chooseWays(ctx, a, l, &plan); err != nil {
		return nil, plan, err
	}
	c.out.Generation, c.out.Begun = plan.replay.Name, plan.begins()
	c.out.Warnings = append(c.out.Warnings, a.rateWarnings(l, plan)...)
	if old := a.serving.Plan; bytes.Equal(file.Text, old.File) && !sourcemap.Has(old.File) && old.SQLNulls && old.Stored.UntypedNumbers {
		c.out.Warnings = append(c.out.Warnings, "if the job is written in SQL, this replay keeps its earlier translation: --job FILE.sql --abandon gives it the corrected one")
	}
	c.out.Changes, c.out.Updates = a.serving.Plan.Changes(a.job)
	c.out.Sinks = sinkChanges(a.serving.Plan, a.job)
	return a.job, plan, nil
}

// begin checks what a new generation needs of the deployment, adds it to a Lineage, and returns the command that does so.
func (c replayCall) begin(ctx context.Context, l *catalog.Lineage, j *plan.Plan, plan replayPlan) (catalog.Command, error) {
	if err := c.missingFunctionsElsewhere(ctx, c.fileName(), j).refusal(codes.FailedPrecondition); err != nil {
		return nil, err
	}
	if !plan.abandons() {
		if err := c.o.Guard.RoomForAnother(); err != nil {
			return nil, err
		}
	}
	l.Generations = append(l.Generations, plan.replay)
	l.AcceptsLoss = l.AcceptsLoss || (readsTables(j) && (c.in.GetAcceptMissingHistory() || c.in.GetKeepState()))
	if plan.inheritance != nil {
		l.Inheritances = append(l.Inheritances, *plan.inheritance)
	}
	if plan.replay.CopyOf == (crdt.GenerationID{}) {
		l.Borrowed = append(l.Borrowed, c.borrow(ctx, j, l.Serving().ID)...)
	}
	warnings, err := c.shareSinks(ctx, l, j)
	c.out.Warnings = append(c.out.Warnings, warnings...)
	if err == nil && c.in.GetThenSwitch() != nil {
		err = cmp.Or(c.checkReaders(ctx, j, c.in.GetThenSwitch()), c.forecast(*l, j, crdt.MinTime))
	}
	begin := &catalog.JobBegin{Lineage: *l}
	begin.JobApply = catalog.JobApply{Name: plan.replay.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	return begin, err
}
