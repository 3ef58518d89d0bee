package peer_test

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/netutil"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/long"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// trickle is a bulk rate at which the backlogs of these tests outlast peertest.Patience.
const trickle = 16 << 10

// fill adds Advances to region a, and returns their bytes.
func fill(w *peertest.World, j *peertest.Job, advances int64, kib int) (size uint64) {
	for i := range advances {
		step := visit(j, i, kib)
		w.Region("a").Must(step)
		size += uint64(len(shard.Encode(step)))
	}
	return size
}

func TestACurrentJobOvertakesALimitedBacklog(t *testing.T) {
	t.Parallel()
	for name, asState := range map[string]bool{"from the log": false, "as state": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
			heavy, a, b, source := visitors(t, w), w.Region("a"), w.Region("b"), peertest.Source("a", 0)
			small := peertest.NewJob(t, 2, peertest.File())
			b.Must(small.Add)
			a.Must(small.Add, small.Sources("a", 1))
			b.AwaitOffset(small, source, 0)
			w.Between("a", "b", (*peertest.Proxy).Cut)
			size := fill(w, heavy, 10, 150)
			if asState {
				if err := a.Host.Group(0).Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
			b.Links.LimitBulk(trickle)
			if asState {
				b.Links.LimitBulk(8 * trickle) // the log's last entry has to arrive first, and show the gap
			}
			w.Between("a", "b", (*peertest.Proxy).Heal)
			w.Await("the catch-up to begin", func() bool {
				v := b.Shard.Peers()[0]
				return v.Behind > 0 && (asState && b.Shard.Joining() || !asState && v.Traffic.Backlog > int64(size/2)) || b.Offset(heavy, source) == 10
			})
			b.Links.LimitBulk(trickle)
			a.Must(visit(heavy, 10, 1), small.Step(source, "x", 0, 1, "k"))
			b.AwaitOffset(small, source, 1)
			if v := b.Shard.Peers()[0]; b.Offset(heavy, source) >= 10 || v.Traffic.Backlog == 0 {
				t.Fatalf("the small job has waited for the backlog: %+v", v.Traffic)
			}
			b.Links.LimitBulk(0)
			b.AwaitOffset(heavy, source, 11)
			w.Await("an empty backlog", func() bool { return b.Shard.Peers()[0].Traffic.CatchUp == 0 })
			v := b.Shard.Peers()[0]
			if !bytes.Equal(cellsOf(t, a, heavy), cellsOf(t, b, heavy)) || (v.Joined > 0) != asState || v.Joined > size*3/2 || v.Traffic.Jobs["count"].Bytes < size*9/10 {
				t.Errorf("of %d bytes, b has other cells, or has taken %d as state and counted %+v", size, v.Joined, v.Traffic)
			}
		})
	}
}

func TestAJobOvertakesABacklogOfTables(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j, a, b, source := begin(t, w), w.Region("a"), w.Region("b"), peertest.Source("a", 0)
	beginTables(t, w)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	writer := newSession(1)
	for i := range 200 {
		a.Must(write(a, table.TypeSet, strconv.Itoa(i), writer.op(table.Insert, strings.Repeat("x", 1000))))
	}
	a.Must(j.Step(source, "x", 0, 1, "k"))
	b.Links.LimitBulk(trickle / 4)
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.AwaitOffset(j, source, 1)
	if digest(t, a) == digest(t, b) {
		t.Error("the job has waited for the tables")
	}
	b.Links.LimitBulk(0)
	awaitTables(t, w)
	if b.Shard.Peers()[0].Joined > 0 {
		t.Error("state was taken where the log had all")
	}
}

func TestCatchUpKeepsWhatHasArrivedWhenConnectionsDrop(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j, b, source := visitors(t, w), w.Region("b"), peertest.Source("a", 0)
	w.AwaitAlike(j)
	// The first stream may still hold back b's own sources, which keeps the cursor before the command. The next one knows that b has them.
	w.Between("a", "b", (*peertest.Proxy).Cut)
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.Links.LimitBulk(1 << 20)
	size := fill(w, j, 1, 1000)
	for quarter := range uint64(3) {
		w.Await("another quarter", func() bool { return b.Shard.Peers()[0].Bytes > (quarter+1)*size/4 })
		w.Between("a", "b", (*peertest.Proxy).Cut)
		w.Between("a", "b", (*peertest.Proxy).Heal)
	}
	b.AwaitOffset(j, source, 1)
	if v := b.Shard.Peers()[0]; v.Bytes+v.Joined > size*11/10 || !bytes.Equal(cellsOf(t, w.Region("a"), j), cellsOf(t, b, j)) {
		t.Errorf("b has other cells, or has taken %d bytes for a command of %d", v.Bytes+v.Joined, size)
	}
}

func TestABacklogArrivesOnce(t *testing.T) {
	for name, c := range map[string]struct{ regions, healed []string }{
		"three regions":      {[]string{"a", "b", "z"}, []string{"b", "a"}},
		"five regions":       {[]string{"a", "b", "c", "d", "z"}, []string{"d", "c", "b", "a"}},
		"without its origin": {[]string{"a", "b", "c", "d", "z"}, []string{"d", "c", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timing := peer.Timing{Silence: peertest.Patience} // a busy machine must not look like a lost supplier
			if !slices.Contains(c.healed, "a") {
				long.Test(t, "it waits for timeouts")
				timing.Silence = 4 * time.Second
			}
			w := peertest.New(t, peertest.Options{Timing: timing}, c.regions...)
			j, z, source := visitors(t, w), w.Region("z"), peertest.Source("a", 0)
			for _, other := range c.regions[:len(c.regions)-1] {
				w.Between(other, "z", (*peertest.Proxy).Cut)
			}
			size := fill(w, j, 2, 500)
			for _, other := range c.healed {
				w.Region(other).AwaitOffset(j, source, 2)
			}
			z.Links.LimitBulk(512 << 10)
			for _, other := range c.healed {
				w.Between(other, "z", (*peertest.Proxy).Heal)
			}
			z.AwaitOffset(j, source, 2)
			var taken uint64
			for _, v := range z.Shard.Peers() {
				taken += v.Bytes + v.Joined
			}
			if copies := float64(taken) / float64(size); copies > 1.2 {
				t.Errorf("the backlog has arrived %.2f times", copies)
			}
		})
	}
}

func TestAThirdRegionContinuesABacklogWhoseOriginIsLost(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b", "c")
	j, c, source := visitors(t, w), w.Region("c"), peertest.Source("a", 0)
	c.Links.LimitBulk(trickle)
	fill(w, j, 4, 200)
	w.Region("b").AwaitOffset(j, source, 4)
	w.Between("a", "c", (*peertest.Proxy).Cut)
	w.Await("the stream to end", func() bool { return !c.Shard.Peers()[0].Connected })
	c.Links.LimitBulk(0)
	c.AwaitOffset(j, source, 4)
	if v := c.Shard.Peers()[1]; v.Joined > 0 {
		t.Error("state was taken where the log had all")
	}
}

func TestTheLagBehindASilentRegionIsUnknown(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	begin(t, w)
	view := func() peer.View { return w.Region("b").Shard.Peers()[0] }
	w.Await("no lag", func() bool { v := view(); return v.Behind == 0 && v.Traffic.Backlog == 0 })
	w.Between("a", "b", (*peertest.Proxy).Cut)
	w.Await("the stream to end", func() bool { return !view().Connected })
	if v := view(); v.Behind >= 0 || v.Traffic.Backlog >= 0 || v.Traffic.CatchUp >= 0 {
		t.Errorf("a lag of %d records, and %+v", v.Behind, v.Traffic)
	}
}

// A refused Advance is in the log without a peer entry, like those of a regional job.
func TestAFetchServesOnlyWhatAStreamWould(t *testing.T) {
	r, j := lonely(t, peer.Timing{})
	req := &peerv1.FetchRequest{Hello: hello(), Flow: &peerv1.Flow{Generation: j.ID[:], Origin: "a"}, Limit: 1 << 20}
	a, b := peertest.Source("a", 0), peertest.Source("b", 0)
	for _, step := range []*shard.Advance{j.Step(a, "x", 0, 1, "k"), j.Step(a, "x", 5, 6, "k"), j.Step(b, "x", 0, 1, "k")} {
		r.Propose(step)
		req.Indexes = append(req.Indexes, r.Replica.State().Index)
	}
	req.Indexes = append(req.Indexes, 0, 1<<60)
	stream, err := client(t, r).Fetch(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	m, err := stream.Recv()
	if len(m.GetPieces()) != len(req.Indexes) {
		t.Fatalf("%v, %v", m, err)
	}
	for i, p := range m.Pieces {
		if served := len(p.Entry.Command) > 0; served != (i == 0) {
			t.Errorf("command %d is served: %t", i, served)
		}
	}
}

// announcer is a peer that announces the first of two Advances, and sends the second.
type announcer struct {
	peerv1.UnimplementedPeerServiceServer
	job *peertest.Job
}

func (a *announcer) entry(n int64) *peerv1.Entry {
	return &peerv1.Entry{Index: uint64(n + 1), Command: shard.Encode(a.job.Step(peertest.Source("a", 0), "x", n, n+1, "k"))}
}

func (a *announcer) announce(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	announced := &peerv1.Announced{Flow: &peerv1.Flow{Generation: a.job.ID[:], Origin: "a"}, Steps: []uint64{0}, Sizes: []uint32{100}}
	list := []*peerv1.Entry{{Index: 1, Announced: announced}, a.entry(1)}
	return stream.Send(&peerv1.PullResponse{Entries: list[first.Cursor:], Applied: 2})
}

func (a *announcer) Pull(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	err := a.announce(stream)
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

func (a *announcer) Fetch(_ *peerv1.FetchRequest, stream grpc.ServerStreamingServer[peerv1.FetchResponse]) error {
	return stream.Send(&peerv1.FetchResponse{Pieces: []*peerv1.Piece{{Entry: a.entry(0)}}})
}

func TestAFlowKeepsItsOrderAcrossBothConnections(t *testing.T) {
	b, j := lonelyReceiver(t)
	sh := pullFrom(t, b, &announcer{job: j})
	peertest.Await(t, "both Advances", func() bool { return b.Offset(j, peertest.Source("a", 0)) == 2 || sh.Peers()[0].Gaps > 0 })
	if sh.Peers()[0].Gaps > 0 {
		t.Error("the second Advance came first")
	}
}

// livelyAnnouncer is an announcer whose stream never falls silent.
type livelyAnnouncer struct{ announcer }

func (a *livelyAnnouncer) Pull(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	err := a.announce(stream)
	for err == nil && clock.Sleep(stream.Context(), 20*time.Millisecond) {
		err = stream.Send(&peerv1.PullResponse{Applied: 2, StandingsIndex: 2})
	}
	return err
}

func TestABacklogArrivesWithoutASecondConnection(t *testing.T) {
	t.Parallel()
	b, j := lonelyReceiver(t)
	pullThrough(t, b, &livelyAnnouncer{announcer{job: j}}, func(l net.Listener) net.Listener { return netutil.LimitListener(l, 1) })
	peertest.Await(t, "both Advances", func() bool { return b.Offset(j, peertest.Source("a", 0)) == 2 })
}
