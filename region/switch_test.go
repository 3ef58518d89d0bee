package region

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// untrimmedLogs have lost no record.
type untrimmedLogs struct{ coordinator.Logs }

func (l untrimmedLogs) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	spans, err := l.Logs.Spans(ctx, topics...)
	for p := range spans {
		spans[p] = log.Span{}
	}
	return spans, err
}

// gate is a node's gRPC port, which nobody reaches while it is shut.
type gate struct {
	net.Listener
	mu    sync.Mutex
	shut  bool
	conns []net.Conn
}

func (g *gate) Accept() (net.Conn, error) {
	for {
		conn, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		g.mu.Lock()
		shut := g.shut
		g.conns = append(g.conns, conn)
		g.mu.Unlock()
		if !shut {
			return conn, nil
		}
		conn.Close()
	}
}

func (g *gate) set(shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = shut
	if shut {
		for _, conn := range g.conns {
			conn.Close()
		}
	}
}

// newPair starts the regions a and b with one node each, behind gates that are open.
func newPair(t *testing.T, shards int, adjust func(*Options)) ([]*cluster, map[string]*gate) {
	t.Helper()
	gates := map[string]*gate{}
	regions := newClustersWith(t, 1, shards, func(o *Options) {
		adjust(o)
		if o.Listeners.GRPC != nil {
			gates[o.Config.Region] = &gate{Listener: o.Listeners.GRPC}
			o.Listeners.GRPC = gates[o.Config.Region]
		}
	}, "a", "b")
	owns(t, regions[0], 0, "a", "a", "b")
	return regions, gates
}

// switchRig is the toy job with a replay, in the regions a and b. Its first generation counts each record under the key "old", and
// its second under "new".
type switchRig struct {
	t     *testing.T
	a, b  *cluster
	gates map[string]*gate
	feeds [2][]*feed // by generation, then by region
}

func newSwitchRig(t *testing.T) *switchRig {
	t.Helper()
	r := &switchRig{t: t}
	var regions []*cluster
	regions, r.gates = newPair(t, 2, func(o *Options) {
		o.Parts.Logs.(*fakeLogs).partitions.Store(1)
		o.Parts.Logs, o.StallAfter = untrimmedLogs{o.Parts.Logs}, 250*time.Millisecond
	})
	r.a, r.b = regions[0], regions[1]
	r.a.apply(0, toyJob+"retention: 1m\n")
	until(t, "replay", func(ctx context.Context) error {
		_, err := watershedv1.NewLifecycleServiceClient(r.a.conn(0)).Replay(ctx, &watershedv1.ReplayRequest{Name: "toy", FromMs: new(int64(crdt.MinTime)),
			Rate: new(int64(1000))})
		return err
	})
	for i, g := range r.lineage(r.a).Generations {
		for _, c := range regions {
			f := c.feed(g.ID[:], 0)
			f.next = crdt.FirstPoint(f.source, 0)
			for id := range f.at {
				f.at[id] = f.next
			}
			r.feeds[i] = append(r.feeds[i], f)
		}
	}
	return r
}

func (r *switchRig) lineage(c *cluster) catalog.Lineage {
	l, _ := c.nodes[0].node.env.Router.State(0).Catalog().Lineage("toy")
	return l
}

// read lets a generation read one more record of each region at each of some times.
func (r *switchRig) read(generation int, times ...int64) {
	r.t.Helper()
	for _, time := range times {
		for _, f := range r.feeds[generation-1] {
			f.send(0, time, []string{"old", "new"}[generation-1])
		}
	}
}

func (r *switchRig) readBoth(times ...int64) {
	r.t.Helper()
	r.read(1, times...)
	r.read(2, times...)
}

// closed waits until the job's closed windows, from the first on, have one row each with these keys.
func (r *switchRig) closed(c *cluster, keys ...string) {
	r.t.Helper()
	var want []string
	for i, key := range keys {
		want = append(want, fmt.Sprintf("%d %s n=2 s=4 r=2 true", (i+1)*1000, key))
	}
	c.expect(0, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy", Closed: true}}, want)
}

func (r *switchRig) try(ctx context.Context, c *cluster, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	in.Name = "toy"
	return watershedv1.NewLifecycleServiceClient(c.conn(0)).Switch(ctx, in)
}

func (r *switchRig) must(c *cluster, in *watershedv1.SwitchRequest) (out *watershedv1.SwitchResponse) {
	r.t.Helper()
	until(r.t, "switch", func(ctx context.Context) (err error) {
		out, err = r.try(ctx, c, in)
		return err
	})
	return out
}

// await waits until a region's catalog and all its shards have a Lineage that is as wanted.
func (r *switchRig) await(c *cluster, what string, wanted func(catalog.Lineage) bool) {
	r.t.Helper()
	until(r.t, what+" in "+c.config.Region, func(context.Context) error {
		l := r.lineage(c)
		for _, replica := range c.nodes[0].node.local.All() {
			st := replica.State()
			if g := st.Generation(l.Serving().ID); g == nil || st.Lineage(g).At != l.At || !wanted(l) {
				return fmt.Errorf("the job is %+v, or shard %d has another", l, replica.Shard())
			}
		}
		return nil
	})
}

func unswitched(l catalog.Lineage) bool {
	return l.Hold == nil && len(l.Timeline) == 1 && l.Serving().Number == 1
}

// hold enters the hold of a switch to the replay, as a call does that then dies.
func (r *switchRig) hold(ctx context.Context) (catalog.Lineage, error) {
	return r.a.nodes[0].node.server.Workflows.EditLineage(ctx, "toy", func(l *catalog.Lineage, _ *catalog.Generation) error {
		l.Hold = &catalog.Hold{To: l.Generations[1].ID, After: catalog.NextWindow, Keep: time.Hour.Milliseconds()}
		return nil
	})
}

// holdBoth enters a hold that b knows of, although a can't reach b any more.
func (r *switchRig) holdBoth(ctx context.Context) error {
	r.gates["a"].set(true)
	r.gates["b"].set(true)
	held, err := r.hold(ctx)
	if err != nil {
		return err
	}
	reg := r.a.nodes[0].node.env.Router.State(0).Catalog()
	if _, err := r.b.nodes[0].node.env.Router.Propose(ctx, 0, &catalog.Merge{Entries: reg.All()[:reg.PositionOf(held.At)]}); err != nil {
		return err
	}
	r.await(r.b, "the hold", func(l catalog.Lineage) bool { return l.At == held.At })
	return nil
}

// cutWhileHolding has a decide a switch. b gets the outcome, but does not hear that it is confirmed, since a gets no acknowledgement.
// On a slow machine a may give up first; then it begins again.
func (r *switchRig) cutWhileHolding() {
	r.t.Helper()
	until(r.t, "a cut during the hold", func(ctx context.Context) error {
		if err := r.holdBoth(ctx); err != nil {
			return err
		}
		r.gates["b"].set(false)
		r.await(r.a, "the end of the hold", func(l catalog.Lineage) bool { return l.Hold == nil })
		if len(r.lineage(r.a).Timeline) == 1 {
			return errors.New("the switch was given up")
		}
		return nil
	})
}

func TestAJobSwitchesAtTheNextWindowBackAndInThePast(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.read(1, 500, 1500, 2500)
	r.closed(r.b, "old", "old")
	_, err := r.try(t.Context(), r.b, &watershedv1.SwitchRequest{To: "toy-v2"})
	if router.Detail(err).GetReason() != "lags" || !strings.Contains(err.Error(), "toy-v2 is 6 records behind toy-v1") {
		t.Errorf("a switch to a replay that has read nothing: %v", err)
	}

	r.read(2, 500, 1500, 2500)
	for _, out := range lists.Concurrently([]*cluster{r.a, r.b}, func(c *cluster) *watershedv1.SwitchResponse {
		return r.must(c, &watershedv1.SwitchRequest{To: "toy-v2", KeepMs: new(int64(0))})
	}) {
		if l := out.GetLineage(); out.GetAfterMs() != 2000 || out.GetCorrection() || len(l.GetTimeline()) != 2 || l.GetGenerations()[1].Rate != nil {
			t.Errorf("one of two switches at once: %v", out)
		}
	}
	r.await(r.b, "the pause of the old generation", func(l catalog.Lineage) bool { return l.Generations[0].Rate == 0 })
	r.read(2, 3500)
	r.closed(r.a, "old", "old", "new")
	r.closed(r.b, "old", "old", "new")

	_, err = r.try(t.Context(), r.a, &watershedv1.SwitchRequest{Undo: true})
	if router.Detail(err).GetReason() != "lags" || r.lineage(r.a).Generations[0].Rate == 0 {
		t.Errorf("an undo to a paused generation: %v, and it is %+v", err, r.lineage(r.a).Generations[0])
	}
	r.read(1, 3500)
	if out := r.must(r.a, &watershedv1.SwitchRequest{Undo: true}); out.GetAfterMs() != 2000 || !out.GetCorrection() {
		t.Errorf("the undo: %v", out)
	}
	if out := r.must(r.b, &watershedv1.SwitchRequest{Undo: true}); out.GetAfterMs() != 2000 || out.GetChanged() {
		t.Errorf("the same undo again: %v", out)
	}
	r.closed(r.b, "old", "old", "old")

	if out := r.must(r.b, &watershedv1.SwitchRequest{To: "toy-v2", AfterMs: new(int64(1000)), KeepMs: new(int64(0))}); !out.GetCorrection() {
		t.Errorf("a switch in the past: %v", out)
	}
	r.closed(r.a, "old", "new", "new")
	r.read(2, 61_000)
	r.await(r.b, "the end of the old generation", func(l catalog.Lineage) bool { return len(l.Generations) == 1 })
	if _, err := r.try(t.Context(), r.b, &watershedv1.SwitchRequest{Undo: true}); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("an undo to a deleted generation: %v", err)
	}
}

func TestASwitchSaysThatItRemovesTheRateLimit(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	lifecycle := watershedv1.NewLifecycleServiceClient(r.a.conn(0))
	until(t, "the limit", func(ctx context.Context) error {
		_, err := lifecycle.SetRate(ctx, &watershedv1.SetRateRequest{Name: "toy-v1", Rate: new(int64(50))})
		return err
	})
	r.readBoth(500, 1500, 2500)
	warnings := r.must(r.a, &watershedv1.SwitchRequest{To: "toy-v2"}).GetWarnings()
	if !strings.Contains(strings.Join(warnings, " "), "job resume toy --rate 50") {
		t.Errorf("the switch says %q", warnings)
	}
}

func TestARegionThatIsCutOffWhileItHoldsSaysSoAndSwitchesWhenItIsBack(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.readBoth(500, 1500)
	r.closed(r.a, "old")
	r.closed(r.b, "old")
	r.cutWhileHolding()
	until(t, "the stall", func(ctx context.Context) error {
		out, err := watershedv1.NewJobServiceClient(r.b.conn(0)).Show(ctx, &watershedv1.ShowJobRequest{Name: "toy"})
		if j := out.GetJob(); err == nil && !(j.GetLineage().GetHeld() && slices.ContainsFunc(j.GetStalls(), func(s *watershedv1.Stall) bool {
			return s.GetKind() == "hold" && s.GetRegion() == "b" && s.GetSubject() == "toy-v2"
		})) {
			return fmt.Errorf("b shows %v", j)
		}
		return err
	})
	r.b.awaitStalled("hold", true)
	r.gates["a"].set(false)
	r.readBoth(2500)
	r.closed(r.a, "old", "new")
	r.closed(r.b, "old", "new")
}

func TestARegionThatTakesOverTheCatalogEndsAHold(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.readBoth(500, 1500)
	r.closed(r.a, "old")
	r.closed(r.b, "old")
	until(t, "the hold", r.holdBoth)
	r.a.stop(0)
	r.gates["b"].set(false)
	r.b.force(0)
	r.await(r.b, "the end of the hold", unswitched)
	r.a.start(0, Listeners{})
	r.await(r.a, "the timeline of b", unswitched)
	r.readBoth(2500)
	r.closed(r.a, "old", "old")
}

// switchAloneAndForce has a switch while b is down, and b take over by force while a is down.
func (r *switchRig) switchAloneAndForce() {
	t := r.t
	r.readBoth(500, 1500)
	r.closed(r.a, "old")
	r.closed(r.b, "old")
	replay := r.feeds[1][1]
	until(t, "region a to have all that b has replayed", func(context.Context) error { // or it refuses a switch without b
		for id := range replay.at {
			if w := r.a.nodes[0].node.env.Router.State(id).Generation(replay.id).Watermark; w < 1500 {
				return fmt.Errorf("shard %d has the watermark %d", id, w)
			}
		}
		return nil
	})
	r.b.stop(0)
	out := r.must(r.a, &watershedv1.SwitchRequest{To: "toy-v2", Without: []string{"b"}})
	if out.GetAfterMs() != 1000 || !slices.Equal(out.GetMissing(), []string{"b"}) {
		t.Errorf("a switch without b: %v", out)
	}
	r.a.stop(0)
	r.b.start(0, Listeners{})
	r.b.force(0)
}

func TestASwitchThatAForcedSuccessorNeverHeardOfStands(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.switchAloneAndForce()
	r.a.start(0, Listeners{})
	r.await(r.b, "the timeline of a", func(l catalog.Lineage) bool { return l.Serving().Number == 2 })
	r.readBoth(2500)
	r.closed(r.a, "old", "new")
	r.closed(r.b, "old", "new")
}

func TestAHoldEndsWithoutASwitchIfARegionDoesNotAnswer(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.gates["b"].set(true)
	until(t, "hold", func(ctx context.Context) error {
		_, err := r.hold(ctx)
		return err
	})
	r.await(r.a, "the end of the hold", func(l catalog.Lineage) bool { return l.Hold == nil })
	if l := r.lineage(r.a); !unswitched(l) {
		t.Errorf("the job is %+v", l)
	}
}

func TestARegionReportsOnlyWhenEveryShardHasTheVeryEntry(t *testing.T) {
	t.Parallel()
	r := newSwitchRig(t)
	r.readBoth(500)
	l, node := r.lineage(r.a), r.a.nodes[0].node
	in := &peerv1.SurveyRequest{Job: "toy", Lineage: l.At[:]}
	if out, err := node.server.OwnSurvey(t.Context(), in); err != nil || len(out.GetExtents()) != 2 {
		t.Fatalf("%v, %v", out, err)
	}
	other := l.Clone()
	other.At = catalog.GenerationOf(1<<63, 1)
	until(t, "tell one shard of another entry", func(ctx context.Context) error {
		_, err := node.env.Router.Propose(ctx, 1, &catalog.TellLineages{At: other.At, Lineages: []catalog.Lineage{other}})
		return err
	})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if out, err := node.server.OwnSurvey(ctx, in); err == nil {
		t.Errorf("it reports %v", out)
	}
}
