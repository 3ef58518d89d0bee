package liveness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

var errUnavailable = status.Error(codes.Unavailable, "refused or reset")

// world is a deployment in a bubble. The region w is a witness, and a1 is the node whose verdicts on b count.
type world struct {
	ctx       context.Context
	roundTrip time.Duration
	nodes     map[string]*testNode // by address: the region's letter and a digit

	mu     sync.Mutex
	loss   float64
	random *rand.Rand
	stalls map[string]time.Time // until when, by a sender's address or region, and a receiving region
}

type testNode struct {
	*Watch
	alive      context.Context
	kill, stop context.CancelFunc
}

// newWorld starts the nodes with these addresses, and lets them connect.
func newWorld(t *testing.T, roundTrip time.Duration, addresses ...string) *world {
	w := &world{ctx: t.Context(), roundTrip: roundTrip, nodes: map[string]*testNode{}, random: rand.New(rand.NewPCG(1, 2)), stalls: map[string]time.Time{}}
	regionOf := func(address string) crdt.RegionID { return crdt.RegionID(address[:1]) }
	for _, self := range addresses {
		o := Options{Self: regionOf(self), Forget: func(string) {}}
		o.Addresses = func(id crdt.RegionID) []string {
			return lists.Filter(addresses, func(a string) bool { return regionOf(a) == id })
		}
		o.Open = func(ctx context.Context, _ crdt.RegionID, address string, beats bool) (Stream, error) {
			return w.open(ctx, self, address, beats)
		}
		for _, id := range slices.Compact(lists.Map(addresses, regionOf)) {
			if id != o.Self {
				o.Others = append(o.Others, Region{id, id == "w"})
			}
		}
		if o.Self != "w" {
			o.Needed = func() bool { return true }
		}
		n := &testNode{Watch: New(o)}
		n.alive, n.kill = context.WithCancel(w.ctx)
		w.nodes[self] = n
	}
	for address, n := range w.nodes {
		var running context.Context
		running, n.stop = context.WithCancel(w.ctx)
		go n.Run(running)
		if regionOf(address) == "b" {
			go w.replicate(address)
		}
	}
	clock.Sleep(w.ctx, 5*time.Second)
	return w
}

// replicate stands in for the heartbeats of region/wan/peer, from a node of b to a1.
func (w *world) replicate(address string) {
	s, err := w.open(w.ctx, "a1", address, true)
	for err == nil {
		if _, err = s.Recv(); err == nil {
			w.nodes["a1"].Hear("b")
		}
	}
}

// testStream delivers in order, as TCP does.
type testStream struct {
	ctx context.Context
	way chan delivery
}

type delivery struct {
	at      time.Time
	message *peerv1.PulseResponse // nil for a reset
}

func (s testStream) Recv() (*peerv1.PulseResponse, error) {
	select {
	case d := <-s.way:
		if clock.Sleep(s.ctx, time.Until(d.at)) && d.message != nil {
			return d.message, nil
		}
	case <-s.ctx.Done():
	}
	return nil, errUnavailable
}

func (w *world) open(ctx context.Context, from, to string, beats bool) (Stream, error) {
	n := w.nodes[to]
	if !clock.Sleep(ctx, w.roundTrip) || n.alive.Err() != nil {
		return nil, errUnavailable
	}
	s := testStream{ctx, make(chan delivery, 1000)}
	send := func(m *peerv1.PulseResponse) error {
		s.way <- delivery{w.arrival(to, from), m}
		return nil
	}
	go func() {
		clock.Sleep(ctx, w.roundTrip/2)
		_ = n.Serve(n.alive, beats, send) // the stream ends either way
		_ = send(nil)
	}()
	return s, nil
}

// arrival returns when a message arrives. A lost one is sent again after a round trip and 200 ms, and then after twice as long.
func (w *world) arrival(from, to string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := slices.MaxFunc([]time.Time{time.Now(), w.stalls[from+to[:1]], w.stalls[from[:1]+to[:1]]}, time.Time.Compare)
	for again := w.roundTrip + 200*ms; w.random.Float64() < w.loss; again *= 2 {
		at = at.Add(again)
	}
	return at.Add(w.roundTrip / 2)
}

func (w *world) stall(d time.Duration, links ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, link := range links {
		w.stalls[link] = time.Now().Add(d)
	}
}

func (w *world) kill(addresses ...string) {
	for _, address := range addresses {
		w.nodes[address].kill()
	}
}

// foundDown returns after how long a1 finds b down, or 0 if it does not within some time.
func (w *world) foundDown(within time.Duration) time.Duration {
	const step = 10 * ms
	for passed := step; passed <= within; passed += step {
		clock.Sleep(w.ctx, step)
		if v, _ := w.nodes["a1"].Verdict("b"); v.Down {
			return passed
		}
	}
	return 0
}

func TestFaultsGetTheirVerdicts(t *testing.T) {
	const long = time.Minute
	usual, two, three := []string{"a1", "b1", "b2", "b3", "w1"}, []string{"a1", "b1"}, []string{"a1", "b1", "c1", "c2"}
	for name, c := range map[string]struct {
		nodes  []string
		fault  func(*world)
		within time.Duration // 0 for never
	}{
		"killed":                       {usual, func(w *world) { w.kill("b1", "b2", "b3") }, 170 * ms},
		"frozen":                       {usual, func(w *world) { w.stall(long, "ba", "bw") }, 390 * ms},
		"frozen, with a third region":  {three, func(w *world) { w.stall(long, "ba", "bc") }, 390 * ms},
		"killed, without a third":      {[]string{"a1", "b1", "b2"}, func(w *world) { w.kill("b1", "b2") }, 130 * ms},
		"killed, behind one address":   {two, func(w *world) { w.kill("b1") }, 250 * ms},
		"frozen, without a third":      {two, func(w *world) { w.stall(long, "ba") }, 0},
		"killed, with the witness":     {usual, func(w *world) { w.kill("w1", "b1", "b2", "b3") }, 0},
		"the link stalls":              {usual, func(w *world) { w.stall(long, "ba", "ab") }, 0},
		"the witness's link stalls":    {usual, func(w *world) { w.stall(long, "bw", "wb") }, 0},
		"the survivor is cut off":      {usual, func(w *world) { w.stall(long, "ba", "ab", "wa", "aw") }, 0},
		"it and the witness hear none": {usual, func(w *world) { w.stall(long, "ba", "bw", "aw") }, 0},
		"two nodes are killed":         {usual, func(w *world) { w.kill("b1", "b2") }, 0},
		"one freezes":                  {usual, func(w *world) { w.stall(long, "b1a", "b1w") }, 0},
		"the only node is stopped": {[]string{"a1", "b1", "w1"}, func(w *world) {
			w.nodes["b1"].stop()
			synctest.Wait()
			w.kill("b1")
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 80*ms, c.nodes...)
			c.fault(w)
			if got := w.foundDown(3 * time.Second); got > c.within || (got == 0) != (c.within == 0) {
				t.Errorf("%s: found down after %v, want within %v", name, got, c.within)
			}
		})
	}
}

// Regions of one node are the worst case, and all links are equally bad.
func TestNoRegionBehindABadLinkIsFoundDown(t *testing.T) {
	for _, c := range []struct {
		roundTrip time.Duration
		loss      float64
	}{{600 * ms, 0}, {80 * ms, 0.01}, {200 * ms, 0.01}, {300 * ms, 0.02}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, c.roundTrip, "a1", "b1", "w1")
				w.mu.Lock()
				w.loss = c.loss
				w.mu.Unlock()
				if got := w.foundDown(10 * time.Minute); got > 0 {
					t.Fatalf("found down after %v", got)
				}
				w.stall(time.Minute, "ba", "bw")
				if w.foundDown(3*time.Second) == 0 {
					t.Error("a frozen region is not found down")
				}
			})
		})
	}
}

func TestAnAlarmIsCountedOnceAndIsFalseIfThePlainTimeoutWouldHaveWaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 80*ms, "a1", "b1", "w1")
		for _, c := range []struct {
			stall time.Duration
			links []string
			want  Alarms
		}{
			{time.Second, []string{"ba"}, Alarms{}},
			{time.Second, []string{"ba", "bw"}, Alarms{All: 1, False: 1}},
			{10 * time.Second, []string{"ba", "bw"}, Alarms{All: 2, False: 1}},
		} {
			w.stall(c.stall, c.links...)
			for end := time.Now().Add(c.stall + memory); time.Now().Before(end); {
				w.foundDown(time.Second)
			}
			if got, ok := w.nodes["a1"].Alarms("b"); !ok || got != c.want {
				t.Errorf("after a stall of %v on %v there are %+v, want %+v", c.stall, c.links, got, c.want)
			}
		}
		_, ofWitness := w.nodes["a1"].Alarms("w")
		if _, byWitness := w.nodes["w1"].Alarms("b"); ofWitness || byWitness {
			t.Error("a witness is judged, or judges")
		}
	})
}

func TestARestartedRegionThatIsHeardBeforeItIsConnectedRaisesNoFurtherAlarm(t *testing.T) {
	now := time.Now()
	l := link{heard: now}
	l.noteRefusals(now.Add(time.Millisecond), true, 3)
	l.foundDown()
	for i := range 3 {
		l.hear(now.Add(time.Minute + time.Duration(i)*beatEvery))
		if state, _ := l.state(l.heard); state != Heard {
			t.Errorf("a region that has just been heard is %s", state)
		}
	}
	if l.down || l.alarms != (Alarms{All: 1}) {
		t.Errorf("the link is %+v", l)
	}
}

func TestOneCrashedNodeBehindALoadBalancerIsNoLostRegion(t *testing.T) {
	now := time.Now()
	l := link{heard: now}
	l.noteRefusals(now.Add(time.Millisecond), true, 1)
	for range 10 {
		next := l.heard.Add(beatEvery)
		if state, _ := l.state(next); state != Heard {
			t.Fatalf("between two heartbeats of the other nodes, the region is %s", state)
		}
		l.hear(next)
	}
	_, until := l.state(l.heard)
	if state, _ := l.state(until); state != Refusing || until.Sub(l.heard) != minPause {
		t.Errorf("%s after the last heartbeat, the region is %s", until.Sub(l.heard), state)
	}
}
