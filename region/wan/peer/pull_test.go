package peer_test

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/long"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// begin starts a job in all regions, each declaring one source of its own.
func begin(t *testing.T, w *peertest.World, options ...string) *peertest.Job {
	t.Helper()
	j := peertest.NewJob(t, 1, peertest.File(options...))
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 1))
	}
	return j
}

func TestTwoRegionsConverge(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j := begin(t, w)
	a, b := peertest.Source("a", 0), peertest.Source("b", 0)
	for i := range int64(20) {
		w.Region("a").Must(j.Step(a, "x", i, i+1, "k"))
		w.Region("b").Must(j.Step(b, "x", 2*i, 2*i+2, "l"))
	}
	w.Region("a").AwaitOffset(j, b, 40)
	w.Region("b").AwaitOffset(j, a, 20)
	t.Log(w.AwaitAlike(j))
}

// Region b reads one of a's partitions, as it does when that part of a's log has failed. Its Advance waits behind any echoes.
func TestARegionGetsWhatAnotherHasReadForItButNoEchoes(t *testing.T) {
	// With the default, b would hold an echo until a's summary made it needless.
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Forward: time.Millisecond}}, "a", "b")
	a, b := w.Region("a"), w.Region("b")
	j := peertest.NewJob(t, 1, peertest.File())
	for _, r := range w.Regions {
		r.Must(j.Add)
	}
	a.Must(j.Sources("a", 2))
	b.Must(j.Sources("b", 1))
	for _, r := range w.Regions {
		w.Await("a stream", func() bool { return r.Shard.Peers()[0].Connected })
	}
	const advances = 20
	live, failed := peertest.Source("a", 0), peertest.Source("a", 1)
	for i := range int64(advances) {
		a.Must(j.Step(live, "x", i, i+1, "k"))
	}
	b.AwaitOffset(j, live, advances)
	b.Must(j.Step(failed, "x", 0, 1, "k"))
	a.AwaitOffset(j, failed, 1)
	if v := a.Shard.Peers()[0]; v.Joined > 0 || v.Entries >= advances/2 {
		t.Errorf("region a took %d commands and %d bytes of state from b, which has read one record for it", v.Entries, v.Joined)
	}
}

// Two regions that cannot see each other converge through a third.
func TestTwoRegionsConvergeThroughAThird(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	w := peertest.New(t, peertest.Options{}, "a", "b", "c")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j := begin(t, w)
	a, b := peertest.Source("a", 0), peertest.Source("b", 0)
	for i := range int64(20) {
		w.Region("a").Must(j.Step(a, "x", i, i+1, "k"))
		w.Region("b").Must(j.Step(b, "x", i, i+1, "k"))
	}
	w.Region("a").AwaitOffset(j, b, 20)
	w.Region("b").AwaitOffset(j, a, 20)
	w.AwaitAlike(j)
	for _, r := range w.Regions {
		for _, v := range r.Shard.Peers() {
			if v.Joined > 0 {
				t.Errorf("region %s took state from %s where the log had all", r.Name, v.Region)
			}
		}
	}
}

// An Advance's Expiry stays in its region: the other one may have an older format, and has a horizon of its own.
func TestAnExpiryStaysInItsRegion(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j := begin(t, w)
	a := peertest.Source("a", 0)
	for i, key := range []string{"k", strings.Repeat("k", 500)} { // only the small command is packed, which encodes it anew
		from := int64(5 * i)
		step := j.Step(a, "x", from, from+5, key)
		step.Expiry = &crdt.Expiry{Horizon: crdt.MinTime}
		w.Region("a").Must(step)
		w.Region("b").AwaitOffset(j, a, from+5)
	}
	if v := w.Region("b").Shard.Peers()[0]; v.Joined > 0 {
		t.Error("region b took state where the log had all")
	}
}

// A cut that breaks connections, and one that swallows everything without a word, end without anything lost.
func TestNothingIsLostOverABrokenOrSilentLink(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	for name, cut := range map[string]func(*peertest.Proxy){"broken": (*peertest.Proxy).Cut, "silent": (*peertest.Proxy).Silence} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := peertest.New(t, peertest.Options{}, "a", "b")
			j := begin(t, w)
			a, b := peertest.Source("a", 0), peertest.Source("b", 0)
			w.Region("a").Must(j.Step(a, "x", 0, 5, "k"))
			w.AwaitAlike(j)
			w.Between("a", "b", cut)
			w.Region("a").Must(j.Step(a, "x", 5, 10, "k"))
			w.Await("a silent stream to be given up", func() bool { return !w.Region("b").Shard.Peers()[0].Connected })
			w.Region("b").Must(j.Step(b, "x", 0, 7, "k"))
			if n := w.Region("b").Offset(j, a); n != 5 {
				t.Fatalf("offset %d came through a cut", n)
			}
			w.Between("a", "b", (*peertest.Proxy).Heal)
			w.Region("b").AwaitOffset(j, a, 10)
			w.Region("a").AwaitOffset(j, b, 7)
			w.AwaitAlike(j)
		})
	}
}

// What the log no longer holds comes as state: also a source that nothing is added to any more.
func TestWhatATruncatedLogLacksComesAsState(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j := begin(t, w)
	a := peertest.Source("a", 0)
	for i := range int64(200) {
		w.Region("a").Must(j.Step(a, "x", i, i+1, string(rune('a'+i%20))))
	}
	if err := w.Region("a").Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
	if first, _ := w.Region("a").Replica.LogBounds(); first < 50 {
		t.Fatalf("the log still begins at %d", first)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Region("b").AwaitOffset(j, a, 200)
	w.AwaitAlike(j)
	if v := w.Region("b").Shard.Peers()[0]; v.Joined == 0 {
		t.Error("no state was taken")
	}
	w.Region("a").Must(j.Step(a, "x", 200, 201, "k"))
	w.Region("b").AwaitOffset(j, a, 201)
	w.AwaitAlike(j)
}

// A generation that a region learns of later does not hold up others, and misses nothing.
func TestAGenerationLearnedLateMissesNothingAndHoldsUpNoOther(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j := begin(t, w)
	late := peertest.NewJob(t, 2, peertest.File())
	a := peertest.Source("a", 0)
	ra, rb := w.Region("a"), w.Region("b")
	ra.Must(late.Add, late.Sources("a", 1), late.Step(a, "x", 0, 5, "k"), j.Step(a, "x", 0, 9, "k"))
	rb.AwaitOffset(j, a, 9)
	rb.Must(late.Add, late.Sources("b", 1))
	rb.AwaitOffset(late, a, 5)
	w.AwaitAlike(late)
	if v := rb.Shard.Peers()[0]; v.Joined > 0 {
		t.Error("state was taken where the log had all")
	}
}

// A source whose history differs is stopped, loudly, and the others continue.
func TestASourceWhoseHistoryDiffersIsStoppedAndOthersGoOn(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b", "c")
	j := begin(t, w)
	a, c := peertest.Source("a", 0), peertest.Source("c", 0)
	rb := w.Region("b")
	rb.AwaitOffset(j, a, 0)
	rb.AwaitOffset(j, c, 0)
	for _, name := range []string{"b", "c"} {
		w.Between("a", name, (*peertest.Proxy).Cut)
	}
	rb.Must(j.Step(a, "y", 0, 5, "k"))
	w.Region("a").Must(j.Step(a, "x", 0, 5, "k"))
	for _, name := range []string{"b", "c"} {
		w.Between("a", name, (*peertest.Proxy).Heal)
	}
	if s := <-rb.Stopped; s.Source != a || s.Generation != j.ID {
		t.Errorf("stopped %+v", s)
	}
	w.Region("c").Must(j.Step(c, "x", 0, 5, "k"))
	rb.AwaitOffset(j, c, 5)
	if v := rb.Shard.Peers()[0]; len(v.Stopped) != 1 || v.Stopped[0] != a {
		t.Errorf("the view shows %v", v.Stopped)
	}
}

// Another history at a higher offset is not taken as state either.
func TestUnconfirmedStateIsNotTaken(t *testing.T) {
	w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 },
		Timing: peer.Timing{Again: 50 * time.Millisecond}}, "a", "b")
	j := begin(t, w)
	a, b := peertest.Source("a", 0), peertest.Source("b", 0)
	w.AwaitAlike(j)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	w.Region("b").Must(j.Step(a, "y", 0, 5, "k"))
	w.Region("a").Must(j.Step(a, "x", 0, 7, "k"))
	if err := w.Region("a").Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Region("a").Must(j.Step(b, "x", 0, 3, "k")) // by another hand; it shows that the stream continues
	w.Region("b").AwaitOffset(j, b, 3)
	before := w.Region("b").Dump(j)
	w.Await("a few tries", func() bool { return w.Region("b").Shard.Peers()[0].Refusals >= 3 })
	if after := w.Region("b").Dump(j); after != before {
		t.Errorf("history replaced:\n%s\nbefore:\n%s", after, before)
	}
}

// follower is a replica that does not lead.
type follower struct{ peer.Replica }

func (follower) IsLeader() bool { return false }

func (follower) Leader() group.Member { return group.Member{ID: "leader"} }

// serveFollower serves a region's shard from a node that does not lead it, and names address as the leader's.
func serveFollower(t *testing.T, r *peertest.Region, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	sh := peer.New(peer.Options{Identity: r.ID, Replica: follower{r.Replica}})
	s := peer.NewServer(r.ID, func(uint32) (*peer.Shard, group.Member) { return sh, group.Member{} }, func(node string) string { return map[string]string{"leader": address}[node] }, nil, nil)
	g := grpc.NewServer(grpc.WaitForHandlers(true))
	peerv1.RegisterPeerServiceServer(g, s)
	serving := make(chan error, 1)
	go func() { serving <- g.Serve(l) }()
	t.Cleanup(func() {
		s.Close()
		g.Stop()
		if err := <-serving; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

// A puller finds the leader among the peer's nodes, and dials no address that it was not configured with.
func TestTheLeaderIsFollowed(t *testing.T) {
	r, j := lonely(t, peer.Timing{})
	r.Must(j.Step(peertest.Source("a", 0), "x", 0, 3, "k"))
	for name, c := range map[string]struct{ named string }{"named": {r.Address}, "unknown": {"192.0.2.1:1"}, "none": {""}} {
		t.Run(name, func(t *testing.T) {
			f := serveFollower(t, r, c.named)
			if _, err := ask(t, &peertest.Region{Address: f}, &peerv1.PullRequest{Hello: hello()}).Recv(); status.Code(err) != codes.Unavailable ||
				router.Detail(err).GetLeader() != c.named {
				t.Fatalf("a follower answers %v", err)
			}
			b := r.World.Region("b")
			id := b.ID
			id.Members = slices.Clone(id.Members)
			id.Members[0].Addresses = []string{f, f, r.Address}
			links := peer.NewLinks()
			defer links.Close()
			sh := peer.New(peer.Options{Identity: id, Replica: b.Replica, Links: links})
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { sh.Run(ctx) })
			defer running.Wait()
			defer cancel()
			peertest.Await(t, "the leader to be found", func() bool { return sh.Peers()[0].Connected })
		})
	}
}

// However ways are cut and logs truncated, all regions end alike, and with every record once.
func TestRegionsConvergeWithEveryRecordOnceAfterRandomCuts(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	t.Parallel()
	w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 },
		Timing: peer.Timing{Again: 100 * time.Millisecond, Patience: 200 * time.Millisecond}}, "a", "b", "c")
	j := begin(t, w)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	offsets := map[string]int64{}
	pairs := [][2]string{{"a", "b"}, {"a", "c"}, {"b", "c"}}
	for range 300 {
		name := []string{"a", "b", "c"}[rng.IntN(3)]
		pair := pairs[rng.IntN(3)]
		switch x := rng.IntN(20); {
		case x < 15:
			n := int64(1 + rng.IntN(3))
			s := peertest.Source(name, 0)
			w.Region(name).Must(j.Step(s, "x", offsets[name], offsets[name]+n, string(rune('a'+rng.IntN(5)))))
			offsets[name] += n
		case x < 17:
			w.Between(pair[0], pair[1], (*peertest.Proxy).Cut)
		case x < 19:
			w.Between(pair[0], pair[1], (*peertest.Proxy).Heal)
		default:
			if err := w.Region(name).Host.Group(0).Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, pair := range pairs {
		w.Between(pair[0], pair[1], (*peertest.Proxy).Heal)
	}
	for _, r := range w.Regions {
		for name, n := range offsets {
			r.AwaitOffset(j, peertest.Source(name, 0), n)
		}
	}
	w.AwaitAlike(j)
	total := int64(0)
	for _, n := range offsets {
		total += n
	}
	if n := w.Region("a").Records(j); n != total {
		t.Errorf("%d records are counted, %d were taken", n, total)
	}
}

// Sources and the records that follow them come in one batch: all of them fit.
func TestSourcesAndTheirFirstRecordsApplyFromOneBatch(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j := peertest.NewJob(t, 1, peertest.File())
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 3))
	}
	for n := range int64(5) {
		for p := range int32(3) {
			w.Region("a").Must(j.Step(peertest.Source("a", p), "x", n, n+1, "k"))
		}
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.AwaitAlike(j)
	if v := w.Region("b").Shard.Peers()[0]; v.Gaps > 0 || v.Joined > 0 {
		t.Errorf("%d gaps, %d bytes of state", v.Gaps, v.Joined)
	}
}

// State is taken also while the peer continues: what it tells then moves faster than what it has told of its log.
func TestStateIsTakenWhileThePeerKeepsWriting(t *testing.T) {
	w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j := peertest.NewJob(t, 1, peertest.File())
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 2))
	}
	still := peertest.Source("a", 1)
	for i := range int64(100) {
		w.Region("a").Must(j.Step(still, "x", i, i+1, "k"))
	}
	if err := w.Region("a").Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
	var traffic sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer traffic.Wait()
	defer stop()
	for _, name := range []string{"a", "b"} {
		traffic.Go(func() {
			for i := int64(0); ctx.Err() == nil; i++ {
				if res := w.Region(name).Propose(j.Step(peertest.Source(name, 0), "y", i, i+1, "l")); res.Code != shard.Applied {
					t.Errorf("step %d in %s: %v", i, name, res.Code)
					return
				}
			}
		})
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Region("b").AwaitOffset(j, still, 100)
	stop()
	traffic.Wait()
	w.AwaitAlike(j)
}

func TestAnAdvanceWaitsForItsFormatWithoutHoldingUpOthers(t *testing.T) {
	w := peertest.New(t, peertest.Options{Format: format.Previous}, "a", "b")
	a, b, source := w.Region("a"), w.Region("b"), peertest.Source("a", 0)
	j := begin(t, w)
	cutOver := j.Step(source, "x", 0, 1, "k")
	cutOver.Ranges[0].To.Cutover = crdt.Cutover{Format: format.Newest}
	a.Must(&shard.Raise{Format: format.Newest}, cutOver, &tables.Forward{Actor: 7, Tip: table.Tip{Position: 1}})
	w.Await("the entry behind the Advance", func() bool { return b.Replica.State().Tables().Tips[7].Position == 1 })
	b.Must(&shard.Raise{Format: format.Newest})
	b.AwaitOffset(j, source, 1)
	if joined := b.Shard.Peers()[0].Joined; joined > 0 {
		t.Errorf("%d bytes of state were taken in place of the Advance", joined)
	}
}

func TestAnOriginsStateReplacesACopyThatOtherRulesHaveCountedOnce(t *testing.T) {
	w := peertest.New(t, peertest.Options{Format: format.Previous}, "a", "b")
	a, b, source := w.Region("a"), w.Region("b"), peertest.Source("a", 0)
	j := begin(t, w)
	b.AwaitOffset(j, source, 0)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	own, fromMirror := j.Step(source, "x", 0, 1, "k"), j.Step(source, "x", 0, 1, "other")
	fromMirror.Ranges = own.Ranges
	a.Must(own, &shard.Raise{Format: format.Newest})
	b.Must(fromMirror, &shard.Raise{Format: format.Newest})
	w.Between("a", "b", (*peertest.Proxy).Heal)

	generation := func() *shard.Generation { return b.Replica.State().Generation(own.Generation) }
	b.Must(peer.Reconcile(generation(), "a", true))
	w.Await("the replacement", func() bool { return peer.ReconciliationOf(b.Replica.State(), generation(), "a") == peer.Reconciled })
	w.AwaitAlike(j)
	if res := b.Propose(peer.Reconcile(generation(), "a", true)); res.Code != shard.Refused {
		t.Errorf("a second replacement is %v", res.Code)
	}
}
