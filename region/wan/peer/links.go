package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Links are the connections to nodes of other regions, made at first use and shared by all shards. Each address has one for live data,
// and one for backlogs and state. It is safe for concurrent use.
type Links struct {
	options    []grpc.DialOption
	deployment string
	logger     hclog.Logger
	securing   router.SecurityOptions // nil for plain text
	throttle   throttle               // of all bulk connections
	heard      func(crdt.RegionID)    // see TellHeard

	mu     sync.Mutex
	open   map[linkTarget]*link
	closed bool
}

// linkTarget names one of the two connections to an address.
type linkTarget struct {
	router.Target
	bulk bool
}

func liveTarget(region crdt.RegionID, address string) linkTarget {
	return linkTarget{Target: router.Target{Region: string(region), Address: address}}
}

// link is a connection. Streams that share it note when they heard something.
type link struct {
	*grpc.ClientConn
	target   linkTarget
	throttle *throttle
	heard    atomic.Int64 // Unix milliseconds
	received atomic.Int64 // bytes

	number    uint64 // see peerv1.PullRequest.Link; never 0
	listeners listeners
}

func (l *link) markHeard() { l.heard.Store(time.Now().UnixMilli()) }

// NewLinks returns an empty set. The options come on top of those of all connections between nodes.
func NewLinks(options ...grpc.DialOption) *Links {
	return &Links{options: append(router.DialOptions(), options...), logger: hclog.NewNullLogger(), heard: func(crdt.RegionID) {}, open: map[linkTarget]*link{}}
}

// Secure names the deployment, how connections are secured, and where those that lead elsewhere are reported. It is called before
// the first use, and returns l.
func (l *Links) Secure(deployment string, securing router.SecurityOptions, logger hclog.Logger) *Links {
	l.deployment, l.securing, l.logger = deployment, securing, logger
	return l
}

// TellHeard names a function that is called for every message of a Pull stream, and must not wait. Call it before the first use.
func (l *Links) TellHeard(heard func(crdt.RegionID)) { l.heard = heard }

// LimitBulk limits the bytes a second that all bulk connections receive together, from now on. 0 means no limit.
func (l *Links) LimitBulk(rate int64) { l.throttle.set(rate) }

func (l *Links) to(region crdt.RegionID, address string) (*link, error) {
	return l.connect(liveTarget(region, address))
}

// bulk returns the bulk connection beside a live one that works. It does not wait out the back-off of an earlier failure.
func (l *Links) bulk(live *link) (*link, error) {
	conn, err := l.connect(linkTarget{live.target.Target, true})
	if err != nil || conn.GetState() != connectivity.TransientFailure {
		return conn, err
	}
	l.drop(conn, 0)
	return l.connect(conn.target)
}

func (l *Links) connect(target linkTarget) (*link, error) {
	address := target.Address
	l.mu.Lock()
	defer l.mu.Unlock()
	if conn := l.open[target]; conn != nil {
		return conn, nil
	}
	if l.closed {
		return nil, errors.New("the connections to other regions are closed: the node is stopping")
	}
	at := &link{target: target, throttle: &l.throttle, number: rand.Uint64() | 1}
	options := l.options
	if l.securing != nil {
		options = slices.Concat(options, l.securing(target.Region))
	}
	wanted := target.Target
	wanted.Deployment = l.deployment
	conn, err := router.DialRegion(wanted, options, l.logger, at.count, nil)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	at.ClientConn = conn
	at.markHeard()
	l.open[target] = at
	return at, nil
}

// pause waits before the next try. If the address can't be connected to, it returns as soon as that succeeds.
func (l *Links) pause(ctx context.Context, region crdt.RegionID, address string, d time.Duration) {
	l.mu.Lock()
	conn := l.open[liveTarget(region, address)]
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	if conn != nil && conn.GetState() == connectivity.TransientFailure {
		conn.WaitForStateChange(ctx, connectivity.TransientFailure)
		return
	}
	<-ctx.Done()
}

// drop closes a connection that has been silent for a while, so that the next use opens a new one. A connection whose
// packets were lost is slow to notice that they arrive again. The bulk connection to the same address goes too, if it is as silent.
func (l *Links) drop(conn *link, silence time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range [...]*link{conn, l.open[linkTarget{conn.target.Target, true}]} {
		if c == nil || l.open[c.target] != c || time.Now().UnixMilli()-c.heard.Load() < silence.Milliseconds() {
			return
		}
		delete(l.open, c.target)
		c.Close()
	}
}

// Forget closes the connections to an address. Calls in progress fail.
func (l *Links) Forget(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for target, conn := range l.open {
		if target.Address == address {
			delete(l.open, target)
			conn.Close()
		}
	}
}

// Close closes all connections. Calls in progress fail.
func (l *Links) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	var errs []error
	for target, conn := range l.open {
		errs = append(errs, conn.Close())
		delete(l.open, target)
	}
	return errors.Join(errs...)
}
