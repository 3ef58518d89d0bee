package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A call only begins a rescale. workflow.Runner.KeepLineages does the rest, in whichever region owns the catalog.

// cleanUpWithin is how long a change of a job waits for a rescale that has switched to delete the old generation.
const cleanUpWithin = 10 * time.Second

// rescaleCall is one call of Rescale.
type rescaleCall struct {
	*Manager
	in     *watershedv1.RescaleRequest
	out    *watershedv1.RescaleResponse
	reason string // see catalog.Rescale
}

// beginRescale widens a job without being asked, and records the reason. It fails unless the state can be copied.
func (m *Manager) beginRescale(ctx context.Context, job string, count int, reason string) error {
	_, err := m.rescale(ctx, &watershedv1.RescaleRequest{Name: job, Parallelism: uint32(count)}, reason)
	return err
}

// Rescale begins or cancels a rescale that a user has asked for.
func (m *Manager) Rescale(ctx context.Context, in *watershedv1.RescaleRequest) (*watershedv1.RescaleResponse, error) {
	return m.rescale(ctx, in, "")
}

func (m *Manager) rescale(ctx context.Context, in *watershedv1.RescaleRequest, reason string) (*watershedv1.RescaleResponse, error) {
	switch count := int(in.GetParallelism()); {
	case in.GetCancel() && count > 0:
		return nil, status.Error(codes.InvalidArgument, "a rescale is cancelled without a parallelism")
	case !in.GetCancel() && (count < 1 || count > m.o.Shards):
		return nil, status.Errorf(codes.InvalidArgument, "the parallelism is %d; expected 1 to %d, the deployment's number of shards", count, m.o.Shards)
	}
	c := rescaleCall{m, in, &watershedv1.RescaleResponse{}, reason}
	l, err := m.o.Workflows.SwapLineage(ctx, in.GetName(), func(l *catalog.Lineage, only *catalog.Generation) (catalog.Command, error) {
		if only != nil {
			return nil, status.Errorf(codes.InvalidArgument, "%s is one version of job %s: give the job's name", in.GetName(), l.Job)
		}
		command, err := c.next(ctx, l)
		c.out.Lineage, c.out.Changed = LineageMessage(*l), err == nil
		if err == nil && in.GetDryRun() {
			err = errNoEdit
		}
		return command, err
	})
	switch {
	case errors.Is(err, errNoEdit):
		return c.out, nil
	case err != nil:
		return nil, err
	}
	m.o.Workflows.AwaitLineage(ctx, l)
	if !in.GetCancel() {
		l.Generations[1].ID, l.Rescale.To = l.At, l.At // a generation's id is that of the entry that began it
	}
	c.out.Lineage = LineageMessage(l)
	return c.out, nil
}

// next edits a Lineage as the request asks, and returns the command for that, or errNoEdit.
func (c rescaleCall) next(ctx context.Context, l *catalog.Lineage) (catalog.Command, error) {
	count := int(c.in.GetParallelism())
	switch {
	case c.in.GetCancel() && l.Rescale.Pending():
		*l = l.Without(l.Rescale.To)
		return &catalog.SetLineage{Lineage: *l}, nil
	case c.in.GetCancel(), l.Rescaling() && l.Rescale.ToShards.Count == count:
		return nil, errNoEdit
	case l.Rescaling():
		return nil, status.Errorf(codes.FailedPrecondition, "job %s: %v", l.Job, l.ErrRescaling())
	case c.o.Router.ShardsOf(l.Serving().ID).Count == count:
		return nil, errNoEdit
	}
	begin, err := c.begin(ctx, l, count)
	if _, hasCode := status.FromError(err); !hasCode {
		err = status.Errorf(codes.FailedPrecondition, "job %s can't be rescaled to %d: %v", l.Job, count, err)
	}
	return begin, err
}

// begin adds a rescale and its generation to a Lineage.
func (c rescaleCall) begin(ctx context.Context, l *catalog.Lineage, count int) (catalog.Command, error) {
	replay := replayCall{Call{Manager: c.Manager, ForReplay: true}, &watershedv1.ReplayRequest{}, &watershedv1.ReplayResponse{}}
	a, err := replay.ask(ctx, *l)
	if err != nil {
		return nil, err
	}
	a.job = a.serving.Plan
	r := &catalog.Rescale{
		From: a.serving.ID, FromShards: a.serving.Shards, ToShards: keyspace.ShardRange{Count: count}, Phase: catalog.Copying,
		Removed: lists.Filter(a.serving.Origins(), c.o.Router.State(0).Regions().Removed), Reason: c.reason, BeganAt: a.now,
	}
	if err := checkRescale(*l, a.job, r); err != nil {
		return nil, err
	}
	c.out.StateBytes, err = c.checkRoomForCopy(ctx, a.serving, count)
	if err != nil {
		return nil, err
	}
	p := a.planCopy(*l)
	if !r.Copies() {
		if p, err = replay.planReread(ctx, a, *l); err != nil {
			return nil, fmt.Errorf("only a multiple of its parallelism of %d gets a copy of the state, and a replay would lack some of it: %w", r.FromShards.Count, err)
		}
	}
	p.replay.Number, p.replay.Name, err = a.name(*l, crdt.GenerationID{})
	if err != nil {
		return nil, err
	}
	if p.replay.Rate > 0 {
		p.replay.Rate = 2 * min(p.replay.Rate, math.MaxInt32) // or it could not catch up
	}
	l.Sinks, err = sharing.In(c.o.Router.State(0), *l).Replay(p.replay.Number, a.job)
	if err != nil {
		return nil, err
	}
	e, _ := a.reg.Serving(l.Job)
	l.Generations, l.Rescale = append(l.Generations, p.replay), r
	if p.inheritance != nil {
		l.Inheritances = append(l.Inheritances, *p.inheritance)
	}
	begin := &catalog.JobBegin{Lineage: *l}
	begin.JobApply = catalog.JobApply{Name: p.replay.Name, File: e.File, Meaning: e.Meaning, Pinned: job.WithShards(e.Pinned, r.ToShards)}
	return begin, c.o.Guard.RoomForAnother()
}

// checkRescale says why a job can't begin a rescale.
func checkRescale(l catalog.Lineage, j *plan.Plan, r *catalog.Rescale) error {
	other, several := lists.Find(l.Generations, func(g catalog.Generation) bool { return g.ID != r.From })
	switch {
	case j.NeedsAllShards() != "":
		return fmt.Errorf("it needs all shards, since %s", j.NeedsAllShards())
	case l.Copying():
		return fmt.Errorf("it is still copying the state of a view that it reads. Wait until `watershed job show %s` no longer says so", l.Job)
	case several:
		return fmt.Errorf("it has another generation, %s. Wait until that is deleted, or run `watershed job delete %[1]s`", other.Label())
	case l.Serving().Rate == 0:
		return fmt.Errorf("it is paused. Run `watershed job resume %s`", l.Job)
	case r.Reason != "" && !r.Copies():
		return fmt.Errorf("that is no multiple of its parallelism of %d", r.FromShards.Count)
	}
	return nil
}

// planCopy returns a generation that has all state of the serving one, with what is known of its origins.
func (a replayAsk) planCopy(l catalog.Lineage) replayPlan {
	old := l.Serving()
	p := replayPlan{replay: catalog.Generation{Rate: old.Rate, Start: old.Start, Seek: old.Seek, Applied: old.Applied, CopyOf: old.ID}}
	if h := l.InheritanceOf(old.ID); h.Inputs != nil {
		p.inheritance = &catalog.Inheritance{Cutover: h.Cutover, At: h.At, Additions: h.DatedAdditions(), Starts: h.Starts}
		for i, in := range h.Inputs {
			p.inheritance.Inputs = append(p.inheritance.Inputs, catalog.InheritedInput{From: i, Converted: in.Converted})
		}
	}
	return p
}

// planReread returns a generation that computes the serving one's state from the topics, or says what it would lack.
func (c replayCall) planReread(ctx context.Context, a replayAsk, l catalog.Lineage) (p replayPlan, err error) {
	old := l.Serving()
	if len(l.InheritanceOf(old.ID).Additions) > 0 {
		return p, errors.New("it was kept through a change with --keep-state")
	}
	if a.serving.Dormant() {
		return p, fmt.Errorf("only a node in %s can tell, so ask one there", a.job.Scope.Where())
	}
	p.replay = catalog.Generation{Rate: old.Rate, Start: old.Start, Applied: old.Applied}
	a.skipOldTicks(&p.replay)
	if from := a.stored(); from > old.Start && a.job.Last().Stateless {
		p.replay.Seek = from // a later record may have any time
	} else if from > old.Start {
		p.replay.Start = from
	}
	change := c.change(ctx, a, l, p.replay)
	change.Suffices = func(int64) backfill.Sufficiency { return backfill.TooLittle }
	starts, err := change.RereadAll()
	if len(starts) > 0 {
		inputs := slices.Repeat([]catalog.InheritedInput{{From: plan.NoInput}}, len(a.job.Sources()))
		p.inheritance = &catalog.Inheritance{Inputs: inputs, At: a.now, Starts: starts}
	}
	return p, err
}

// stored returns the start of a window before which no stage of the serving generation has events.
func (a replayAsk) stored() int64 {
	from := a.retained()
	if from == crdt.MinTime || a.serving.Horizon == crdt.MinTime {
		return crdt.MinTime
	}
	for _, stage := range a.job.TopicStages() {
		if stage.Window.Kind != keyspace.Global {
			from = min(from, stage.Window.Start(a.serving.Horizon+1))
		}
	}
	return a.job.FirstWindow(from)
}

// yields reports whether a rescale gives way to a user's change of the job.
func yields(r *catalog.Rescale) bool { return r.Pending() && r.Reason != "" }

// yieldRescale makes way for a change of a job. If that fails, the catalog refuses the change, and says why.
func (m *Manager) yieldRescale(ctx context.Context, job string) {
	if l, _ := m.o.Router.State(0).Catalog().Lineage(job); yields(l.Rescale) {
		_, _ = m.rescale(ctx, &watershedv1.RescaleRequest{Name: job, Cancel: true}, "")
	}
	_ = m.o.Router.Replica(0).Await(ctx, cleanUpWithin, func(st *shard.State) bool {
		l, _ := st.Catalog().Lineage(job)
		return !l.Rescaling() || l.Rescale.Pending()
	})
}
