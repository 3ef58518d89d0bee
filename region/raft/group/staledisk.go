package group

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// A node that runs on an old copy of its disk has forgotten votes and entries, and nothing shows that. So the region's
// state counts how often each node's folder was opened (StartCounter). Before a node exchanges votes with another, it
// asks for that node's count of its folder. If the count is higher than the folder's own, it stops voting
// and campaigning. Each node asks for itself, once per start; from then on it holds everything it acknowledges. The request
// is sent as a term query for a group that does not exist.
const (
	// startCountUnknown is the answer of a node that can't say yet.
	startCountUnknown = math.MaxUint64
	// diskCheckWithin is how long a node waits after its start until all others have answered or can't be asked. After that it exchanges
	// votes with each node that has answered.
	diskCheckWithin = time.Second
	// diskCheckPause is the first pause between two questions, maxDiskCheckPause the longest. Waiters poll at the first.
	diskCheckPause, maxDiskCheckPause = 20 * time.Millisecond, time.Second
)

var (
	errStaleDisk     = errors.New("this node can't vote in Raft elections: its data directory is an outdated copy, which lacks writes that the node has acknowledged. Keep the other nodes running: once they have a leader, this node copies their data automatically")
	errDiskUnchecked = errors.New("this node can't vote in Raft elections yet: it is waiting for another node to confirm that its data directory is not an outdated copy; this is temporary")
)

// StartCounter knows how often each node of the region has opened its data folder. Any goroutine may call it.
type StartCounter interface {
	// StartCount returns the region's count for a node's folder, as this node knows it. It may not be known yet.
	StartCount(node string) (count uint64, known bool)
	// IsStale gets the count that another node has for this node's folder, and reports whether the folder's own is lower.
	IsStale(by string, count uint64) bool
}

// staleDiskCheck asks the other nodes what they have counted of this one.
type staleDiskCheck struct {
	terms     *transport.TermQueries
	addresses *transport.AddressBook
	cfg       *Config
	began     time.Time
	stale     atomic.Bool
	running   sync.WaitGroup
	closed    chan struct{}

	mu struct {
		sync.Mutex
		asking  map[string]bool
		tried   map[string]bool // has answered, or can't be asked
		cleared map[string]bool // has counted no more than this node's folder knows of
	}
}

func newStaleDiskCheck(t *transport.TermQueries, addresses *transport.AddressBook, cfg *Config) *staleDiskCheck {
	c := &staleDiskCheck{terms: t, addresses: addresses, cfg: cfg, began: time.Now(), closed: make(chan struct{})}
	c.mu.asking, c.mu.tried, c.mu.cleared = map[string]bool{}, map[string]bool{}, map[string]bool{}
	if cfg.Starts != nil {
		c.running.Go(c.run)
	}
	return c
}

// run asks all nodes that have not answered, until the host is closed or one has said that the folder is an old copy, which is final.
func (c *staleDiskCheck) run() {
	for !c.stale.Load() {
		for _, id := range c.addresses.Others(c.cfg.NodeID) {
			c.mu.Lock()
			due := !c.mu.cleared[id] && !c.mu.asking[id]
			if due {
				c.mu.asking[id] = true
				c.running.Go(func() { c.ask(id) })
			}
			c.mu.Unlock()
		}
		pause := diskCheckPause
		if time.Since(c.began) > 2*diskCheckWithin {
			pause = maxDiskCheckPause
		}
		if !clock.SleepUnless(c.closed, pause) {
			return
		}
	}
}

// ask asks one node, once. Only an answer clears it: a node also refuses the question for a moment when it starts or stops.
func (c *staleDiskCheck) ask(id string) {
	to := make(chan transport.TermAnswer, 1)
	c.terms.Ask(raft.ServerID(id), transport.NodeWide, to)
	answer := <-to
	later := errors.Is(answer.Err, transport.ErrNotAsked) || answer.Err == nil && answer.Term == startCountUnknown
	stale := answer.Err == nil && !later && answer.Term > 0 && c.cfg.Starts.IsStale(id, answer.Term)
	if stale {
		c.stale.Store(true)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.asking[id] = false
	if later {
		return
	}
	c.mu.cleared[id] = !stale && answer.Err == nil
	c.mu.tried[id] = true
}

// cleared reports whether votes may be exchanged with a node right now: it has answered, and all others have, or had the time
// to.
func (c *staleDiskCheck) cleared(id string) bool {
	if c.cfg.Starts == nil || id == c.cfg.NodeID {
		return true
	}
	var awaited []string
	if time.Since(c.began) < diskCheckWithin {
		awaited = c.addresses.Others(c.cfg.NodeID)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.stale.Load() && c.mu.cleared[id] && !slices.ContainsFunc(awaited, func(other string) bool { return !c.mu.tried[other] })
}

// awaitCleared waits until votes may be exchanged with a node, or returns why they may not. It gives up after within, or when
// closed is closed.
func (c *staleDiskCheck) awaitCleared(id string, within time.Duration, closed <-chan struct{}) error {
	enough := time.After(within)
	for !c.cleared(id) {
		if c.stale.Load() {
			return errStaleDisk
		}
		select {
		case <-time.After(diskCheckPause):
		case <-enough:
			return errDiskUnchecked
		case <-closed:
			return ErrStopped
		}
	}
	return nil
}

// close stops the requests. The term queries must be closed.
func (c *staleDiskCheck) close() {
	close(c.closed)
	c.running.Wait()
}
