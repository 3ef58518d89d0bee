package stages

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Chains is the workload whose jobs are replaced while they run.
var Chains = stage.Kind{Name: "chains", About: "jobs with stages that are switched and corrected, and a job that reads their rows",
	NeedsKafka: true, Elastic: true, New: newChains}

const (
	// replays is how many each job gets under load. It bounds the load too, since replaced generations go on reading.
	replays = 2
	// patience bounds a call under load. No window closes while a switch waits for a region, so it is far below the bound on a gap in service.
	patience = 8 * time.Second
)

type chains struct {
	*workload
	spent, holdings *operator
}

func newChains(s *stage.Stage) (stage.Workload, error) {
	w, err := newWorkload(s, "chains", []job{spent(0), holdings(0), behind(spent(0))})
	if err != nil {
		return nil, err
	}
	return &chains{w, newOperator(w, spent), newOperator(w, holdings)}, nil
}

// Load implements stage.Workload.
func (c *chains) Load(ctx context.Context) {
	defer clock.Beside(ctx, c.spent.run)()
	defer clock.Beside(ctx, c.holdings.run)()
	c.workload.Load(ctx)
}

// Check implements stage.Workload. Each job is replaced once more. That replay must have the part of every region that there has been,
// and its switch meets logs that are quiet.
func (c *chains) Check(ctx context.Context) {
	defer c.spent.keepCalls()
	defer c.holdings.keepCalls()
	if !c.spent.insist(ctx, "replayed", c.spent.replay) || !c.holdings.insist(ctx, "replayed", c.holdings.replay) {
		return
	}
	m, ok := c.end(ctx)
	if !ok {
		return
	}
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { c.holdings.finish(ctx, m) })
	if first, right := c.spent.finish(ctx, m); right {
		c.settle(ctx, behind(first), m)
	}
}

// operator replaces one job by its next versions, each step through a random region.
type operator struct {
	workload *workload
	stage    *stage.Stage
	job      string
	version  versioned
	random   *rand.Rand

	newest int      // the last version that was replayed
	calls  []string // for people
}

func newOperator(w *workload, version versioned) *operator {
	name := version(0).name
	return &operator{workload: w, stage: w.stage, job: name, version: version, random: w.stage.Random("operator of " + name)}
}

// step is a call of an operator. pending is the generation that waits for its switch, or "".
type step func(ctx context.Context, c *client.Client, pending string) error

// run spreads the replays and their switches over the schedule. Failures are among the calls, and faults excuse them.
func (o *operator) run(ctx context.Context) {
	pause := func() bool {
		return clock.Sleep(ctx, time.Second+time.Duration(o.random.Float64()*float64(o.stage.Schedule.Length/(replays+1))))
	}
	try := func(what string, s step) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		_ = o.do(ctx, what, s)
	}
	for pause() {
		if o.newest < replays {
			try("replayed", o.replay)
		}
		if pause() {
			try("switched", o.switchOver)
		}
	}
}

func runs(r *cluster.Region) bool { return slices.ContainsFunc(r.Nodes, (*cluster.Node).Runs) }

func (o *operator) do(ctx context.Context, what string, s step) error {
	regions := lists.Filter(o.stage.Cluster.DataRegions(), runs)
	if len(regions) == 0 {
		return errors.New("no region runs")
	}
	r := regions[o.random.IntN(len(regions))]
	c, err := o.stage.Cluster.Client(r.Nodes)
	if err != nil {
		return err
	}
	defer c.Close()
	shown, err := c.ShowJobBriefly(ctx, o.job)
	if err != nil {
		return err
	}
	l := shown.GetJob().GetLineage()
	pending := l.GetGenerations()[len(l.GetGenerations())-1].GetName()
	if pending == l.GetTimeline()[len(l.GetTimeline())-1].GetGeneration() {
		pending = ""
	}
	err = s(ctx, c, pending)
	o.calls = append(o.calls, fmt.Sprintf("%.2f s in %s, with %q pending: %s: %v", o.stage.Journal.Now().Seconds(), r.Name, pending, what, err))
	return err
}

func (o *operator) replay(ctx context.Context, c *client.Client, pending string) error {
	if pending != "" {
		return nil
	}
	o.newest++
	file := o.workload.file(o.version(o.newest))
	_, err := c.ReplayJob(ctx, &watershedv1.ReplayRequest{Name: o.job, FileName: "job.yaml", File: []byte(file), FromMs: new(int64(math.MinInt64))})
	return err
}

// switchOver switches at the next window, or corrects all windows. It does not wait for a lost region, and never gives up history.
func (o *operator) switchOver(ctx context.Context, c *client.Client, pending string) error {
	if pending == "" {
		return nil
	}
	in := &watershedv1.SwitchRequest{Name: o.job, To: pending, KeepMs: new(int64(1000))}
	if o.version(0).windowed() && o.random.IntN(3) > 0 {
		in.AfterMs = new(int64(math.MinInt64))
	}
	in.Without = cluster.Names(slices.DeleteFunc(o.stage.Cluster.DataRegions(), runs))
	_, err := c.SwitchJob(ctx, in)
	return err
}

// refusals is how often a step is refused before that counts as the answer. A replay that is only behind is refused in the same way.
const refusals = 6

// insist repeats a step until it succeeds. After a region's removal it may be refused instead, since history would be lost.
func (o *operator) insist(ctx context.Context, what string, s step) bool {
	refused := 0
	return outlet.SettleJob(ctx, o.stage, verdict.Switches, o.job, o.job+" is to be "+what, func(ctx context.Context) (int, error) {
		err := o.do(ctx, what, s)
		if status.Code(err) != codes.FailedPrecondition {
			return 0, err
		}
		refused++
		if refused >= refusals && len(o.stage.Cluster.With(cluster.Removed)) > 0 {
			return 0, nil
		}
		return 0, &stage.Mismatch{Summary: "it is refused: " + err.Error()}
	})
}

// finish makes the last switch, and judges the job. It returns the job as its timeline has it.
func (o *operator) finish(ctx context.Context, m *model) (_ job, right bool) {
	if !o.insist(ctx, "switched", o.switchOver) {
		return job{}, false
	}
	agreed, ok := tables.Agree(ctx, o.stage, "the timelines of "+o.job, o.timeline)
	if !ok {
		return job{}, false
	}
	t := agreed[o.job]
	j := t.of(o.version)
	right = o.workload.settle(ctx, j, m)
	if right && t[len(t)-1].number > 0 {
		o.stage.Verdicts.Held(verdict.Switches, len(j.answer(m).Rows))
	}
	return j, right
}

// timeline returns the job's timeline by the job's name, once no switch is being decided.
func (o *operator) timeline(ctx context.Context, c *client.Client) (map[string]timeline, error) {
	shown, err := c.ShowJobBriefly(ctx, o.job)
	if err != nil {
		return nil, err
	}
	if shown.GetJob().GetLineage().GetHeld() {
		return nil, errors.New("the job is held")
	}
	var t timeline
	for _, s := range shown.GetJob().GetLineage().GetTimeline() {
		if s.GetGeneration() == "" { // it was deleted, which retention allows only for windows without events
			continue
		}
		generation, err := c.ShowJobBriefly(ctx, s.GetGeneration())
		if err != nil {
			return nil, err
		}
		number, err := numberOf(generation.GetJob().GetFile())
		if err != nil {
			return nil, err
		}
		t = append(t, segment{s.GetAfterMs(), number})
	}
	return map[string]timeline{o.job: t}, nil
}

func (o *operator) keepCalls() {
	_ = o.stage.Keep("calls about "+o.job+".txt", []byte(strings.Join(o.calls, "\n")+"\n")) // it only helps to understand a violation
}
