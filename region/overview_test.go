package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/processor/emit"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/summary"
)

// awaitOverview waits until what show makes of a node's overview matches a pattern.
func awaitOverview(t *testing.T, conn *grpc.ClientConn, want string, show func(*watershedv1.OverviewResponse) any) (out *watershedv1.OverviewResponse) {
	t.Helper()
	until(t, "the overview says "+want, func(ctx context.Context) (err error) {
		out, err = watershedv1.NewOverviewServiceClient(conn).Overview(ctx, &watershedv1.OverviewRequest{})
		if err == nil && !regexp.MustCompile(want).MatchString(fmt.Sprint(show(out))) {
			err = fmt.Errorf("it says %v", show(out))
		}
		return err
	})
	return out
}

func answersOf(out *watershedv1.OverviewResponse) any {
	return lists.Map(out.GetAnswers(), func(a *watershedv1.Answer) string { return a.Question + " " + a.Level + ": " + a.Text })
}

// awaitEvent waits until exactly one event of the deployment has a text, and returns it.
func awaitEvent(t *testing.T, conn *grpc.ClientConn, text string) (event *watershedv1.Event) {
	t.Helper()
	until(t, "the event "+text, func(ctx context.Context) error {
		out, err := watershedv1.NewOverviewServiceClient(conn).Events(ctx, &watershedv1.EventsRequest{})
		found := lists.Filter(out.GetEvents(), func(e *watershedv1.Event) bool { return e.Text == text })
		if len(found) != 1 {
			return errors.Join(err, fmt.Errorf("the events are %q", lists.Map(out.GetEvents(), (*watershedv1.Event).GetText)))
		}
		event = found[0]
		return nil
	})
	return event
}

func TestTheOverviewFollowsAFlipAndAnswersWithoutAMajority(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 3, 2, "a", "b")
	a, b := regions[0], regions[1]
	out := awaitOverview(t, a.conn(0), "serving fine.*late fine.*apart fine.*decisions fine.*changes fine", answersOf)
	if n := out.Regions[1].Nodes[2]; !slices.Equal(out.Owners, []int32{0, 0}) || n.Version != "test" || n.DiskFreeBytes == 0 || len(n.Limits) != 5 || n.Replicas != 2 {
		t.Errorf("%v", out)
	}

	b.flip(1, "b")
	awaitOverview(t, b.conn(2), `\[0 1\]`, func(out *watershedv1.OverviewResponse) any { return out.Owners })
	awaitEvent(t, a.conn(1), "Region b has replaced a as the owner of shard 1.")
	if e := awaitEvent(t, a.conn(1), "Somebody asked to make b the owner of shard 1."); e.Region != "b" || e.Node != "n0" {
		t.Errorf("a call that nodes have forwarded: %v", e)
	}

	a.stop(1)
	a.stop(2)
	hanging := listen(t, a.config.Nodes[2].GRPC) // it takes connections, and says nothing
	defer hanging.Close()
	for _, conn := range []*grpc.ClientConn{a.conn(0), b.conn(0)} {
		awaitOverview(t, conn, "serving critical: Region a has no leader for shards 0 and 1, with 1 of 3 nodes up.*late unknown.*decisions unknown"+
			`.*LL.*Node n1 of a can't be reached. Node n2 of a`,
			func(out *watershedv1.OverviewResponse) any {
				return []any{answersOf(out), out.Regions[0].States, out.Unknown}
			})
	}
}

// failingSink does not open until it is mended.
type failingSink struct {
	frozenSink
	mended *atomic.Bool
}

func (s failingSink) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	if !s.mended.Load() {
		return nil, errors.New("no route to \xff")
	}
	return s, nil
}

func TestTheOverviewSaysWhichSourceHoldsAJobAndWhatItsRowsWaitFor(t *testing.T) {
	t.Parallel()
	sink := failingSink{mended: new(atomic.Bool)}
	c := newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Sinks = sink }, "a")[0]
	id := c.apply(0, toyJob+"emit: {from: owner, sinks: [{kafka: {topic: out}}]}\n").Job.Generation
	fast := c.feed(id, 0)
	fast.send(0, 2500, "x", "y")
	c.feed(id, 1).send(0, 1500, "x", "y")
	job := func(out *watershedv1.OverviewResponse) any {
		return lists.Map(out.Jobs, func(j *watershedv1.JobOverview) any {
			waits := lists.Map(j.Waiting, func(w *watershedv1.WaitingRows) any { return []any{w.Sink, w.Reason, w.Shards, w.Error} })
			return []any{j.GetWatermarkMs(), j.Text, waits}
		})
	}
	awaitOverview(t, c.conn(0), `1500 Windows of toy are \d+ days late in a, held by source a/events/1.* \[\[kafka sink 2 .*no route to \?\]\]`, job)
	sink.mended.Store(true)
	awaitOverview(t, c.conn(0), `a/events/1.* \[\]`, job)

	c.table(0, "{name: visits, type: counter}")
	visits, overview := scribe{c, "visits"}, watershedv1.NewOverviewServiceClient(c.conn(0))
	until(t, "figures of records and writes", func(ctx context.Context) error {
		fast.send(0, 2500, "x")
		visits.write(0, visits.prepare(0, "home", increment(1)))
		out, err := overview.Figures(ctx, &watershedv1.FiguresRequest{Names: []string{summary.Records, summary.Writes, summary.Cores, "led_shards"}})
		if lists.Count(out.GetFigures(), func(f *watershedv1.Figure) bool { return slices.Max(f.Values) > 0 }) != 4 {
			return fmt.Errorf("%v, %w", out, err)
		}
		return nil
	})
	_, err := overview.Figures(t.Context(), &watershedv1.FiguresRequest{Names: []string{"rate"}})
	wantRefusal(t, err, codes.InvalidArgument, `names: "rate" is not known; expected records_per_second`)
	_, err = overview.Events(t.Context(), &watershedv1.EventsRequest{Limit: 1001})
	wantRefusal(t, err, codes.InvalidArgument, "1001 events, and the limit is 1000")
	_, err = overview.Overview(t.Context(), &watershedv1.OverviewRequest{Jobs: make([]string, 101)})
	wantRefusal(t, err, codes.InvalidArgument, "the request names 101 jobs, and the limit is 100")
}

func TestCallersLearnWhoTheyAreAndEventsNameThem(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	reader, editor := s.token("ben", secure.Reader), s.token("ana", secure.Editor)
	regions := newClustersWith(t, 1, 1, s.adjust, "a", "b")
	ben, ana := s.dial(reader, regions[0].config.Nodes[0].GRPC), s.dial(editor, regions[1].config.Nodes[0].GRPC)
	out := awaitOverview(t, ben, "serving warning: Node n0 has a certificate that expires in.*apart fine", answersOf)
	if n := out.Regions[1].Nodes[0]; n.TlsMode != "require" || n.CertificateEndsMs <= out.TimeMs {
		t.Errorf("%v", n)
	}
	for conn, want := range map[*grpc.ClientConn]string{ben: "ben reader true false false", ana: "ana editor true true false"} {
		who, err := watershedv1.NewOverviewServiceClient(conn).Caller(t.Context(), &watershedv1.CallerRequest{})
		may := func(method string) bool { return slices.Contains(who.GetMethods(), "/watershed.v1."+method) }
		got := fmt.Sprint(who.GetName(), " ", who.GetRole(), " ", may("StateService/Get"), may("JobService/Apply"), may("ClusterService/Flip"))
		if got != want || who.GetUntilMs() <= out.TimeMs {
			t.Errorf("%s until %d, %v; want %s", got, who.GetUntilMs(), err, want)
		}
	}
	until(t, "apply", func(ctx context.Context) error {
		_, err := watershedv1.NewJobServiceClient(ana).Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(toyJob)})
		return err
	})
	if e := awaitEvent(t, ben, "ana asked to apply job toy."); e.Who != "ana" || e.Method != "JobService/Apply" || e.From == "" || e.About.Job != "toy" {
		t.Errorf("%v", e)
	}
	awaitEvent(t, ben, "Job toy has started.")
}

func TestTheManualListsEveryFigure(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/api.md")
	for _, name := range summary.FigureNames() {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("%s is missing (%v)", name, err)
		}
	}
}

// stoppableClock is a clock for leases that stands while stoppedAt is not 0.
type stoppableClock struct {
	began     time.Time
	stoppedAt atomic.Int64
}

func (c *stoppableClock) Now() time.Duration {
	return cmp.Or(time.Duration(c.stoppedAt.Load()), time.Since(c.began))
}

func (c *stoppableClock) Trusted() bool { return true }

// Nodes cache the number of conflicts. Region a takes two writes while b is down, and loses them to a forced takeover.
func TestTheOverviewFollowsTheNumberOfConflicts(t *testing.T) {
	t.Parallel()
	leases := &stoppableClock{began: time.Now().Add(-time.Hour)}
	regions := newClustersWith(t, 1, 1, func(o *Options) {
		if o.Config.Region == "a" {
			o.Clock = leases
		}
	}, "a", "b")
	a, b := regions[0], regions[1]
	for _, c := range regions {
		c.table(0, "name: drivers\ntype: owned\ndurability: region\n")
	}
	owns(t, a, 0, "a", "a", "b")
	until(t, "a lease that never ends", func(context.Context) error {
		leases.stoppedAt.Store(int64(leases.Now()))
		if a.nodes[0].node.owners.Shard(0).View().Serves {
			return nil
		}
		leases.stoppedAt.Store(0)
		return errors.New("it has expired")
	})
	b.stop(0)
	here := scribe{a, "drivers"}
	here.write(0, here.prepare(0, "k", put("first")))
	here.write(0, here.prepare(0, "l", put("second")))
	leases.stoppedAt.Store(0)
	a.stop(0)
	b.start(0, Listeners{})
	b.force(0)
	a.start(0, Listeners{})

	service := watershedv1.NewClusterServiceClient(a.conn(0))
	for _, count := range []string{"2 lost writes", "1 lost write"} {
		awaitOverview(t, a.conn(0), "The conflict ledger of a holds "+count+",", findingsOf)
		until(t, "a conflict is discarded", func(ctx context.Context) error {
			list, err := service.Conflicts(ctx, &watershedv1.ConflictsRequest{})
			if len(list.GetConflicts()) == 0 {
				return errors.Join(errors.New("no conflict is listed"), err)
			}
			_, err = service.DiscardConflict(ctx, &watershedv1.DiscardConflictRequest{Id: list.GetConflicts()[0].GetId(), Reason: "obsolete"})
			return err
		})
	}
	awaitOverview(t, a.conn(0), "^false$", func(out *watershedv1.OverviewResponse) any {
		return strings.Contains(fmt.Sprint(findingsOf(out)), "The conflict ledger")
	})
}

func findingsOf(out *watershedv1.OverviewResponse) any {
	return lists.Map(out.GetAnswers(), (*watershedv1.Answer).GetFindings)
}
