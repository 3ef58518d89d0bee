package region

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// afterAudit is a logger that holds up the call which has entered view-2, once for each function that it is given.
type afterAudit struct {
	hclog.Logger
	do chan func()
}

func (l afterAudit) Named(name string) hclog.Logger { return afterAudit{l.Logger.Named(name), l.do} }

func (l afterAudit) With(args ...any) hclog.Logger { return afterAudit{l.Logger.With(args...), l.do} }

func (l afterAudit) Log(_ hclog.Level, message string, args ...any) {
	if message == "audit" && args[len(args)-1] == "view-2" && len(l.do) > 0 {
		(<-l.do)()
	}
}

// fiveViews applies a file with five results in the last of some regions.
type fiveViews struct {
	*cluster
	jobs   watershedv1.JobServiceClient
	midway chan func()
}

func newFiveViews(t *testing.T, regions ...string) fiveViews {
	midway := make(chan func(), 1)
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Logger = afterAudit{o.Logger, midway} }, regions...)[len(regions)-1]
	return fiveViews{c, watershedv1.NewJobServiceClient(c.conn(0)), midway}
}

// newFiveViewsInPhases is newFiveViews in one region, which enters the file as if it were too large for one command.
func newFiveViewsInPhases(t *testing.T) fiveViews {
	midway := make(chan func(), 1)
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Logger, o.inPhases = afterAudit{o.Logger, midway}, true }, "a")[0]
	until(t, "the catalog", c.nodes[0].node.server.Workflows.Sync)
	return fiveViews{c, watershedv1.NewJobServiceClient(c.conn(0)), midway}
}

func summingViews(n int) string { return string(views(slices.Repeat([]string{"sum(n)"}, n)...)) }

// applyAround calls midway between the second result and the next.
func (f fiveViews) applyAround(ctx context.Context, midway func()) error {
	f.midway <- midway
	_, err := f.jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(summingViews(5))})
	return err
}

func (f fiveViews) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Error(err)
	}
}

// takeThird gives the third result's name to a job of another meaning.
func (f fiveViews) takeThird() {
	f.must(f.jobs.Delete(f.t.Context(), &watershedv1.DeleteJobRequest{Name: "view-3"}))
	f.must(f.jobs.Apply(f.t.Context(), &watershedv1.ApplyJobRequest{File: []byte(strings.Replace(toyJob, "toy", "view-3", 1))}))
}

// are fails unless the views have these numbers and states.
func (f fiveViews) are(want string) error {
	all, err := f.jobs.List(f.t.Context(), &watershedv1.ListJobsRequest{})
	states := lists.Map(all.GetJobs(), func(j *watershedv1.Job) string { return strings.TrimPrefix(j.GetName(), "view-") + " " + j.GetState() })
	if got := strings.Join(states, ", "); err == nil && got != want {
		return fmt.Errorf("the views are %s; want %s", got, want)
	}
	return err
}

const allFiveRun = "1 running, 2 running, 3 running, 4 running, 5 running"

func TestAllJobsOfAFileRunAsSoonAsOneIsEntered(t *testing.T) {
	t.Parallel()
	f := newFiveViews(t, "a", "b")
	f.apply(0, summingViews(3))
	midway := errors.New("the call was not held up")
	f.must(nil, f.applyAround(t.Context(), func() { midway = f.are(allFiveRun) }))
	f.must(nil, midway)
	changed := lists.Map(f.apply(0, summingViews(6)).GetResults(), (*watershedv1.ApplyJobResponse).GetChanged)
	if slices.Index(changed, true) != 5 || f.apply(0, summingViews(6)).GetChanged() {
		t.Errorf("with a sixth view, changed are %v; want only that one, and only once", changed)
	}
}

func TestAJobIsEnteredWithThePipeThatCopiesItsTopicOrNotAtAll(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.Jobs = 3 }, "a")[0]
	until(t, "the catalog", c.nodes[0].node.server.Workflows.Sync)
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	const script = `CREATE TABLE t (k VARCHAR PRIMARY KEY, n INT) WITH (connector = 'kafka', topic = '%s') FORMAT UPSERT ENCODE JSON;
		CREATE MATERIALIZED VIEW all_%[1]s AS SELECT k, n FROM t`
	for _, x := range []struct {
		topic string
		want  codes.Code
	}{{"cars", codes.OK}, {"vans", codes.ResourceExhausted}} {
		_, err := jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{FileName: "x.sql", File: fmt.Appendf(nil, script, x.topic)})
		if live := c.nodes[0].node.env.Router.State(0).Catalog().Live(); status.Code(err) != x.want || live != 2 {
			t.Errorf("%s: %v, with %d jobs and pipes; want %v and 2", x.topic, err, live, x.want)
		}
	}
}

func TestAFileWhoseThirdResultIsRefusedLeavesNothing(t *testing.T) {
	t.Parallel()
	f := newFiveViewsInPhases(t)
	before := f.apply(0, summingViews(3)).GetResults()
	err := f.applyAround(t.Context(), func() {
		f.takeThird()
		f.must(nil, f.are("1 running, 2 running, 3 running, 4 paused, 5 paused"))
	})
	if !strings.HasPrefix(status.Convert(err).Message(), "nothing was applied: view-3: job view-3 is already running, and this change affects its results") {
		t.Error(err)
	}
	f.must(nil, f.are("1 running, 2 running, 3 running"))
	for _, was := range before[:2] {
		now, err := f.jobs.Show(t.Context(), &watershedv1.ShowJobRequest{Name: was.GetJob().GetName()})
		if now.GetJob().GetSql() != summingViews(3) || !bytes.Equal(now.GetJob().GetGeneration(), was.GetJob().GetGeneration()) {
			t.Errorf("%v, %v", now, err)
		}
	}
}

func TestAResultThatAnotherCallerHasStartedIsNotTakenBack(t *testing.T) {
	t.Parallel()
	f := newFiveViewsInPhases(t)
	err := f.applyAround(t.Context(), func() {
		f.takeThird()
		f.must(watershedv1.NewLifecycleServiceClient(f.conn(0)).SetRate(t.Context(), &watershedv1.SetRateRequest{Name: "view-2"}))
	})
	const account = `
  view-1: not applied
  view-2: new, and not taken back (the job can't be rolled back: it has already started, and may have written rows to its sinks. To remove it anyway, use ` + "`watershed job delete`" + `): see watershed job show view-2
  view-3: not applied
`
	if !strings.Contains(fmt.Sprint(err), account) || strings.Contains(fmt.Sprint(err), "nothing was applied") {
		t.Error(err)
	}
	f.must(nil, f.are("2 running, 3 running"))
}

// To other calls, one that is held up is like one whose node has died.
func TestApplyingAgainStartsWhatWasLeftPausedButEndsNoPauseOfAUser(t *testing.T) {
	t.Parallel()
	f := newFiveViewsInPhases(t)
	f.must(nil, f.applyAround(t.Context(), func() {
		f.must(f.jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{File: []byte(summingViews(5))}))
		f.must(nil, f.are(allFiveRun))
		f.must(watershedv1.NewLifecycleServiceClient(f.conn(0)).SetRate(t.Context(), &watershedv1.SetRateRequest{Name: "view-1", Rate: new(int64)}))
	}))
	f.must(nil, f.are("1 paused, 2 running, 3 running, 4 running, 5 running"))
}

func TestAFileIsCompletedEvenIfItsCallerLeaves(t *testing.T) {
	t.Parallel()
	f := newFiveViewsInPhases(t)
	ctx, leave := context.WithCancel(t.Context())
	left := make(chan struct{})
	err := f.applyAround(ctx, func() {
		leave()
		<-left
	})
	if status.Code(err) != codes.Canceled {
		t.Error(err)
	}
	close(left)
	until(t, "all five jobs", func(context.Context) error { return f.are(allFiveRun) })
}
