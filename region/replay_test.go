package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// changedToy has the cells of toyJob, and another meaning.
var changedToy = strings.Replace(toyJob, "max_future: none", "max_future: none\n    where: v > 0", 1)

// beginReplay asks for a replay until the job has started.
func (c *cluster) beginReplay(in *watershedv1.ReplayRequest) (out *watershedv1.ReplayResponse, err error) {
	c.t.Helper()
	until(c.t, "replay", func(ctx context.Context) error {
		out, err = watershedv1.NewLifecycleServiceClient(c.conn(0)).Replay(ctx, in)
		if status.Code(err) == codes.Unavailable {
			return err
		}
		return nil
	})
	return out, err
}

// listedJobs returns the name and state of what List answers.
func (c *cluster) listedJobs(generations bool) string {
	c.t.Helper()
	out, err := watershedv1.NewJobServiceClient(c.conn(0)).List(c.t.Context(), &watershedv1.ListJobsRequest{Generations: generations})
	if err != nil {
		c.t.Fatal(err)
	}
	return strings.Join(lists.Map(out.GetJobs(), func(j *watershedv1.Job) string { return j.GetName() + " " + j.GetState() }), ", ")
}

func wantRefusal(t *testing.T, err error, code codes.Code, want string) {
	t.Helper()
	if status.Code(err) != code || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%v; want %v: %s", err, code, want)
	}
}

func TestAJobKeepsItsNameThroughAReplayAndASwitch(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	jobs, ctx := watershedv1.NewJobServiceClient(c.conn(0)), t.Context()
	first := c.apply(0, toyJob).GetJob().GetGeneration()
	c.feed(first, 0).send(0, 500, "x", "y", "z")
	replay, err := c.beginReplay(&watershedv1.ReplayRequest{File: []byte(changedToy)})
	if err != nil || !replay.GetBegun() || replay.GetGeneration() != "toy-v2" || fmt.Sprint(replay.GetChanges()) != "[sources[0].where]" {
		t.Fatalf("%v, %v", replay, err)
	}
	shows := func(name, want string) {
		t.Helper()
		until(t, "show "+name, func(ctx context.Context) error {
			out, err := jobs.Show(ctx, &watershedv1.ShowJobRequest{Name: name})
			j, p := out.GetJob(), out.GetJob().GetProgress()
			if got := fmt.Sprintf("%s %s, changed %t, %d left, caught up %t", j.GetName(), j.GetState(), string(j.GetFile()) == changedToy, p.GetRecordsLeft(),
				p.GetCaughtUp()); err == nil && got != want {
				return errors.New(got)
			}
			return err
		})
	}
	counted := func(name string, want float64) {
		t.Helper()
		if n, _ := sum(t, []*cluster{c}, "watershed_job_records_total", "job_name="+name); n != want {
			t.Errorf("%v records of %s, want %v", n, name, want)
		}
	}
	shows("toy-v2", "toy-v2 replaying, changed true, 3 left, caught up false")
	shows("toy", "toy running, changed false, 0 left, caught up false")
	if plain, all := c.listedJobs(false), c.listedJobs(true); plain != "toy running" || all != "toy running, toy-v2 replaying" {
		t.Errorf("listed: %s; with generations: %s", plain, all)
	}
	second := c.feed(replay.GetLineage().GetGenerations()[1].GetId(), 0)
	second.send(0, 500, "x", "y", "z", "z")
	shows("toy-v2", "toy-v2 replaying, changed true, 0 left, caught up true")
	counted("toy", 3)
	counted("toy-v2", 4)

	if _, err := watershedv1.NewLifecycleServiceClient(c.conn(0)).Switch(ctx, &watershedv1.SwitchRequest{Name: "toy", To: "toy-v2"}); err != nil {
		t.Fatal(err)
	}
	second.send(0, 600, "x", "y")
	counted("toy", 5)
	shows("toy", "toy running, changed true, 0 left, caught up false")
	shows("toy-v1", "toy-v1 replaced, changed false, 3 left, caught up false")
	changes := func(file string) bool {
		applied, err := jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(file)})
		if err != nil {
			t.Fatal(err)
		}
		return applied.GetChanged()
	}
	if changes(changedToy) || !changes(changedToy+"# a comment\n") {
		t.Error("Apply does not go by the serving generation")
	}
	_, err = jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(toyJob)})
	wantRefusal(t, err, codes.FailedPrecondition, "job apply FILE --replace")
	for _, name := range []string{"toy-v1", "toy-v2"} {
		_, err = jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(strings.Replace(toyJob, "toy", name, 1))})
		wantRefusal(t, err, codes.InvalidArgument, "refers to a version of job toy")
	}
	_, err = jobs.Delete(ctx, &watershedv1.DeleteJobRequest{Name: "toy-v2"})
	wantRefusal(t, err, codes.FailedPrecondition, "toy-v2, which is currently serving job toy")
	for _, step := range [][2]string{{"toy-v1", "toy running"}, {"toy", ""}} {
		if out, err := jobs.Delete(ctx, &watershedv1.DeleteJobRequest{Name: step[0]}); !out.GetExisted() || c.listedJobs(true) != step[1] {
			t.Errorf("after the deletion of %s: %s, %v", step[0], c.listedJobs(true), err)
		}
	}
}

func TestAReplayBeginsOnceAndOnlyIfEveryRegionCanRunIt(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 1, func(o *Options) {
		o.Config.Limits.Jobs = 3
		o.Parts.Functions = func(_ context.Context, f *plan.Process) error {
			if o.Config.Region == "a" && f.Version > 1 {
				return errors.New("it has version 1")
			}
			return nil
		}
	}, "a", "b")
	b := regions[1] // it does not own the catalog
	calls := func(version int) []byte {
		return []byte(strings.Replace(toyJob, "max_future: none", fmt.Sprintf("process: {call: p.f, version: %d, takes: {v: int}, gives: {w: int}}", version), 1))
	}
	b.apply(0, toyJob)
	lifecycle := watershedv1.NewLifecycleServiceClient(b.conn(0))
	dry, err := b.beginReplay(&watershedv1.ReplayRequest{File: []byte(changedToy), DryRun: true})
	if err != nil || dry.GetGeneration() != "toy-v2" || dry.Records == nil || b.listedJobs(true) != "toy running" {
		t.Fatalf("a dry run: %v, %v; listed: %s", dry, err, b.listedJobs(true))
	}
	if out, err := b.beginReplay(&watershedv1.ReplayRequest{File: []byte(toyJob + "retention: 3h\n"), IfChanged: true}); err != nil || out.GetGeneration() != "" ||
		!strings.Contains(fmt.Sprint(out.GetUpdates()), "retention") {
		t.Errorf("a file with the same meaning: %v, %v", out, err)
	}
	var all sync.WaitGroup
	for _, c := range []*cluster{regions[0], b, b} {
		all.Go(func() {
			out, err := watershedv1.NewLifecycleServiceClient(c.conn(0)).Replay(t.Context(), &watershedv1.ReplayRequest{File: []byte(changedToy)})
			if err != nil || out.GetGeneration() != "toy-v2" || len(out.GetLineage().GetGenerations()) != 2 {
				t.Errorf("one of three at once: %v, %v", out, err)
			}
		})
	}
	all.Wait()

	b.apply(0, strings.Replace(toyJob, "toy", "other", 1))
	_, err = lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{Name: "other"})
	wantRefusal(t, err, codes.ResourceExhausted, "has 3, and the limit is 3")
	_, err = lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{Name: "other", File: []byte(toyJob)})
	wantRefusal(t, err, codes.InvalidArgument, "defines job toy, but the replay is for job other")
	_, err = lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{File: calls(2), Abandon: true})
	wantRefusal(t, err, codes.FailedPrecondition, "of region a can't call p.f")
	if listed := b.listedJobs(true); listed != "other running, toy running, toy-v2 replaying" {
		t.Errorf("a refused replay has deleted the one before it: %s", listed)
	}
	if out, err := lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{File: calls(1), Abandon: true}); err != nil || !out.GetBegun() || out.GetGeneration() != "toy-v2" {
		t.Errorf("in place of the first: %v, %v", out, err)
	}
	if _, err := lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{File: []byte(toyJob), IfChanged: true, Abandon: true}); err != nil ||
		b.listedJobs(true) != "other running, toy running" {
		t.Errorf("back to the running file: %s, %v", b.listedJobs(true), err)
	}
}
