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

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/router"
)

// Links are the connections to nodes of other regions, one to each address, made at first use and shared by all shards.
// It is safe for concurrent use.
type Links struct {
	options  []grpc.DialOption
	securing router.SecurityOptions // nil for plain text

	mu     sync.Mutex
	open   map[router.Target]*link
	closed bool
}

// link is a connection. Streams that share it note when they heard something.
type link struct {
	*grpc.ClientConn
	target   router.Target
	heard    atomic.Int64 // Unix milliseconds
	received atomic.Int64 // bytes

	number    uint64 // see peerv1.PullRequest.Link; never 0
	listeners listeners
}

func (l *link) markHeard() { l.heard.Store(time.Now().UnixMilli()) }

// NewLinks returns an empty set. The options come on top of those of all connections between nodes.
func NewLinks(options ...grpc.DialOption) *Links {
	return &Links{options: append(router.DialOptions(), options...), open: map[router.Target]*link{}}
}

// Secure says how connections are secured. It is called before the first use, and returns l.
func (l *Links) Secure(securing router.SecurityOptions) *Links {
	l.securing = securing
	return l
}

func (l *Links) to(region crdt.RegionID, address string) (*link, error) {
	target := router.Target{Region: string(region), Address: address}
	l.mu.Lock()
	defer l.mu.Unlock()
	if conn := l.open[target]; conn != nil {
		return conn, nil
	}
	if l.closed {
		return nil, errors.New("the connections to other regions are closed: the node is stopping")
	}
	at := &link{target: target, number: rand.Uint64() | 1}
	options := l.options
	if l.securing != nil {
		options = slices.Concat(options, l.securing(target.Region))
	}
	conn, err := grpc.NewClient("passthrough:///"+address, slices.Concat(options, router.BetweenRegions(at.count, nil))...)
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
	conn := l.open[router.Target{Region: string(region), Address: address}]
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
// packets were lost is slow to notice that they arrive again.
func (l *Links) drop(conn *link, silence time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open[conn.target] == conn && time.Now().UnixMilli()-conn.heard.Load() >= silence.Milliseconds() {
		delete(l.open, conn.target)
		conn.Close()
	}
}

// Forget closes the connection to an address, if there is one. Calls in progress fail.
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
