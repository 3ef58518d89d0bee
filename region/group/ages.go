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
	"github.com/watershed-db/watershed/internal/mutant"
)

// A node that runs on an old copy of its disk has forgotten votes and entries, and nothing shows that. So the region's
// state counts how often each node's folder was opened (StartCounter). Before a node exchanges votes with another, it
// asks for that node's count of its folder. If the count is higher than the folder's own, it stops voting
// and campaigning. Each node asks for itself, once per start; from then on it holds everything it acknowledges. The request
// is sent as a term query for a group that does not exist, so older builds, which count nothing, answer 0.
const (
	// notCounted is the answer of a node that can't say yet.
	notCounted = math.MaxUint64
	// meetWithin is how long a node waits after its start until all others have answered or can't be asked. After that it exchanges
	// votes with each node that has answered.
	meetWithin = time.Second
	// meetEvery is the first pause between two questions, meetCalmly the longest. Waiters poll every meetEvery.
	meetEvery, meetCalmly = 20 * time.Millisecond, time.Second
)

var (
	errOldCopy = errors.New("this node's folder is an old copy: it has no vote")
	errUnheard = errors.New("the other node has not yet reported what it knows of this node's folder: no votes until then")
)

// StartCounter knows how often each node of the region has opened its data folder. Any goroutine may call it.
type StartCounter interface {
	// StartCount returns the region's count for a node's folder, as this node knows it. It may not be known yet.
	StartCount(node string) (count uint64, known bool)
	// IsStale gets the count that another node has for this node's folder, and reports whether the folder's own is lower.
	IsStale(by string, count uint64) bool
}

// ages is what the other nodes have counted of this one.
type ages struct {
	terms   *terms
	book    *book
	cfg     *Config
	began   time.Time
	old     atomic.Bool
	running sync.WaitGroup
	closed  chan struct{}

	mu struct {
		sync.Mutex
		asking map[string]bool
		tried  map[string]bool // has answered, or can't be asked
		met    map[string]bool // has counted no more than this node's folder knows of
	}
}

func newAges(t *terms, book *book, cfg *Config) *ages {
	a := &ages{terms: t, book: book, cfg: cfg, began: time.Now(), closed: make(chan struct{})}
	a.mu.asking, a.mu.tried, a.mu.met = map[string]bool{}, map[string]bool{}, map[string]bool{}
	if cfg.Starts != nil {
		a.running.Go(a.run)
	}
	return a
}

// run asks all nodes that have not answered, until the host is closed or one has said that the folder is an old copy, which is final.
func (a *ages) run() {
	for !a.old.Load() {
		for _, id := range a.book.present(a.cfg.NodeID) {
			a.mu.Lock()
			due := !a.mu.met[id] && !a.mu.asking[id]
			if due {
				a.mu.asking[id] = true
				a.running.Go(func() { a.ask(id) })
			}
			a.mu.Unlock()
		}
		pause := meetEvery
		if time.Since(a.began) > 2*meetWithin {
			pause = meetCalmly
		}
		if !clock.SleepUnless(a.closed, pause) {
			return
		}
	}
}

// ask asks one node, once.
func (a *ages) ask(id string) {
	to := make(chan termAnswer, 1)
	a.terms.ask(raft.ServerID(id), nodeWide, to)
	answer := <-to
	older := errors.Is(answer.err, errNotServed)
	later := errors.Is(answer.err, errNotAsked) || answer.err == nil && answer.term == notCounted
	old := answer.err == nil && !later && answer.term > 0 && a.cfg.Starts.IsStale(id, answer.term) && !mutant.On("old-copy-votes")
	if old {
		a.old.Store(true)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.asking[id] = false
	if later {
		return
	}
	a.mu.met[id] = !old && (answer.err == nil || older)
	a.mu.tried[id] = true
}

// met reports whether votes may be exchanged with a node right now: it has answered, and all others have, or had the time
// to.
func (a *ages) met(id string) bool {
	if a.cfg.Starts == nil || id == a.cfg.NodeID {
		return true
	}
	var awaited []string
	if time.Since(a.began) < meetWithin {
		awaited = a.book.present(a.cfg.NodeID)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.old.Load() && a.mu.met[id] && !slices.ContainsFunc(awaited, func(other string) bool { return !a.mu.tried[other] })
}

// exchanges waits until votes may be exchanged with a node, or returns why they may not. It gives up after within, or when
// closed is closed.
func (a *ages) exchanges(id string, within time.Duration, closed <-chan struct{}) error {
	enough := time.After(within)
	for !a.met(id) {
		if a.old.Load() {
			return errOldCopy
		}
		select {
		case <-time.After(meetEvery):
		case <-enough:
			return errUnheard
		case <-closed:
			return ErrStopped
		}
	}
	return nil
}

// close stops the requests. The terms must be closed.
func (a *ages) close() {
	close(a.closed)
	a.running.Wait()
}
