package liveness

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

const (
	// followEvery is how often a Watch looks for new addresses, and whether it is needed.
	followEvery = time.Second
	// retryEvery is the least time between two attempts at one address, and rejectedFor that after a node has rejected the call.
	retryEvery, rejectedFor = 250 * time.Millisecond, 5 * time.Second
)

// Region is another region of the deployment.
type Region struct {
	ID      crdt.RegionID
	Witness bool
}

// Stream is the caller's end of PeerService.Pulse.
type Stream interface {
	Recv() (*peerv1.PulseResponse, error)
}

// Options says what a Watch listens to.
type Options struct {
	Self   crdt.RegionID
	Others []Region
	// Addresses returns those of a region's nodes. A removed region has none.
	Addresses func(crdt.RegionID) []string
	// Needed reports whether any job asks for verdicts. It is nil in a witness, which listens while any node listens to it.
	Needed func() bool
	// Open returns a Stream as soon as it is connected. Forget closes the connection.
	Open   func(ctx context.Context, region crdt.RegionID, address string, beats bool) (Stream, error)
	Forget func(address string)
}

// Watch keeps a stream to every node of the other regions, and serves theirs. It is safe for concurrent use.
type Watch struct {
	o       Options
	reports bool // it is a third party to two regions with data
	stopped chan struct{}

	mu      sync.Mutex
	links   map[crdt.RegionID]*link // of the regions with data; the map itself never changes
	nodes   map[target]*node
	served  int // streams
	changed clock.Signal
}

type target struct {
	region  crdt.RegionID
	address string
}

// node is the state of the stream to one target.
type node struct {
	refuses bool
	said    *peerv1.PulseResponse // nil without a stream
}

// New returns a Watch, which knows nothing before Run.
func New(o Options) *Watch {
	w := &Watch{o: o, stopped: make(chan struct{}), links: map[crdt.RegionID]*link{}, nodes: map[target]*node{}}
	for _, r := range o.Others {
		if !r.Witness {
			w.links[r.ID] = new(link)
		}
	}
	w.reports = len(w.links) > 1
	return w
}

// Hear notes that a message of a region has arrived by another way.
func (w *Watch) Hear(region crdt.RegionID) {
	if l := w.links[region]; l != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		l.hear(time.Now())
	}
}

// Verdict judges a region with data. It holds until the channel of News is closed, or until a time that is zero for never.
func (w *Watch) Verdict(region crdt.RegionID) (_ Verdict, until time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.links[region]
	if l == nil || len(w.nodes) == 0 {
		return Verdict{}, until
	}
	e := Evidence{Alone: true}
	e.Own, until = l.state(time.Now())
	for at, n := range w.nodes {
		if at.region == region {
			continue
		}
		e.Alone = false
		if n.said != nil {
			unheard := n.said.GetUnheard()
			e.Reports = append(e.Reports, Report{at.region, unheard[string(region)], unheard[string(w.o.Self)]})
		}
	}
	slices.SortFunc(e.Reports, func(a, b Report) int { return cmp.Compare(a.From, b.From) })
	v := Judge(e)
	if v.Down {
		l.foundDown()
	}
	return v, until
}

// Alarms returns how often Verdict has found a region down. It is not ok for a region that this node does not judge now.
func (w *Watch) Alarms(region crdt.RegionID) (_ Alarms, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for at := range w.nodes {
		if l := w.links[region]; l != nil && at.region == region && w.o.Needed != nil {
			return l.alarms, true
		}
	}
	return Alarms{}, false
}

// News returns a channel that is closed with the next new report or refusal.
func (w *Watch) News() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed.Next()
}

// Run listens until ctx ends, and then tells its own listeners that the node is stopping.
func (w *Watch) Run(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(w.stopped) })
	running := map[target]func(){}
	for range clock.Rounds(ctx, followEvery) {
		wanted := w.retarget()
		for at, stop := range running {
			if wanted[at] == nil {
				stop()
				delete(running, at)
			}
		}
		for at, n := range wanted {
			if running[at] == nil {
				running[at] = clock.Beside(ctx, func(ctx context.Context) { w.follow(ctx, at, n) })
			}
		}
	}
	for _, stop := range running {
		stop()
	}
}

// retarget replaces nodes with those that should be listened to, and returns them.
func (w *Watch) retarget() map[target]*node {
	wanted := map[target]*node{}
	if w.needed() {
		for _, r := range w.o.Others {
			if r.Witness && w.o.Needed == nil { // two witnesses would keep each other listening
				continue
			}
			for _, address := range w.o.Addresses(r.ID) {
				wanted[target{r.ID, address}] = new(node)
			}
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for at := range wanted {
		if n := w.nodes[at]; n != nil {
			wanted[at] = n
		}
	}
	w.nodes = wanted
	for region := range w.links {
		w.countRefusalsLocked(region)
	}
	return wanted
}

func (w *Watch) needed() bool {
	if w.o.Needed != nil {
		return w.o.Needed()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.served > 0
}

// follow keeps a stream to one node until ctx ends. The end of a stream proves nothing, since a proxy may have reset it. The next
// attempt does, so it follows at once.
func (w *Watch) follow(ctx context.Context, at target, n *node) {
	defer w.o.Forget(at.address)
	for ctx.Err() == nil {
		next := time.Now().Add(retryEvery)
		answered, err := w.listen(ctx, at, n)
		unavailable := status.Code(err) == codes.Unavailable
		w.record(at, n, node{refuses: !answered && unavailable})
		if !answered && !unavailable { // it has refused
			next = time.Now().Add(rejectedFor)
		}
		clock.Sleep(ctx, time.Until(next))
	}
}

// listen reads one stream until it ends.
func (w *Watch) listen(ctx context.Context, at target, n *node) (answered bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := w.links[at.region]
	stream, err := w.o.Open(ctx, at.region, at.address, w.reports && l != nil)
	if err != nil {
		return false, err
	}
	for asked := time.Now(); ; answered = true {
		m, err := stream.Recv()
		if err != nil {
			return answered, err
		}
		if l != nil {
			w.mu.Lock()
			now := time.Now()
			if !answered {
				l.measure(now.Sub(asked))
			}
			if m.GetStopping() {
				l.stopped = now
			}
			l.hear(now)
			w.mu.Unlock()
		}
		w.record(at, n, node{said: m})
	}
}

// record sets the state of a stream.
func (w *Watch) record(at target, n *node, next node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := n.refuses == next.refuses && (n.said == nil) == (next.said == nil) && sameReport(n.said, next.said)
	if *n = next; !same {
		w.countRefusalsLocked(at.region)
		w.changed.Send()
	}
}

func (w *Watch) countRefusalsLocked(region crdt.RegionID) {
	nodes, refusing := 0, 0
	for at, n := range w.nodes {
		if at.region != region {
			continue
		}
		if nodes++; n.refuses {
			refusing++
		}
	}
	if l := w.links[region]; l != nil {
		l.noteRefusals(time.Now(), refusing > 0 && refusing == nodes, nodes)
	}
}
