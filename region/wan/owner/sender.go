package owner

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

const (
	// Bounds of a sender's queue. Anything beyond them is dropped, which members tolerate.
	maxCourierBytes    = 16 << 20
	maxCourierMessages = 1 << 13
	maxCourierLeases   = 1 << 10 // messages, each of up to election.MaxLeases shards: as many as may tick apart under load
	// requestBytes is about how much one message of the stream carries.
	requestBytes = 2 << 20
	// linger is how long leases wait for those of other shards, to go in one message, unless they are flushed.
	linger = time.Millisecond
	// unheard is how long a node may leave a message unanswered before another node is tried. A distant one has longer; see patience.
	unheard = 600 * time.Millisecond
	// openWithin is the same for a new connection, and then for the first message.
	openWithin = timing.RoundTrip
	// courierPause is the pause between tries when none of a region's nodes answers.
	courierPause = 50 * time.Millisecond
)

// sender carries messages to one region, by whichever of its nodes answers, or to one node of this region.
type sender struct {
	addresses func() []string
	conn      func(address string) (*grpc.ClientConn, error)
	forget    func(address string)
	heard     func(address string, wall time.Time) // what the clock of a node that answers says
	first     *peerv1.OwnRequest                   // without messages: what a stream begins with
	dropped   *atomic.Uint64
	up        atomic.Bool
	held      *budget.Account // for mu.bytes

	mu struct {
		sync.Mutex
		leases   []election.Leases
		spare    []election.ShardLease // the array of leases that were sent, for the next ones
		messages []*peerv1.OwnMessage
		bytes    int
		flushed  bool // no more leases are expected
	}
	wake chan struct{}
}

func newSender(first *peerv1.OwnRequest, dropped *atomic.Uint64) *sender {
	return &sender{first: first, dropped: dropped, wake: make(chan struct{}, 1)}
}

// put queues a message.
func (l *sender) put(shard uint32, m election.Message, entries [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.Kind == election.Ask || m.Kind == election.Grant {
		gathering := len(l.mu.leases) > 0
		l.putLease(election.ShardID(shard), m)
		if gathering {
			return
		}
	} else {
		x := &peerv1.OwnMessage{Shard: shard, Message: m.AppendTo(nil), Entries: entries}
		size := queuedSize(x)
		// Messages without entries are exempt from the byte limit: votes and acknowledgements are what frees space.
		if len(l.mu.messages) >= maxCourierMessages || len(entries) > 0 && l.mu.bytes+size > maxCourierBytes {
			l.dropped.Add(1)
			return
		}
		l.mu.messages, l.mu.bytes = append(l.mu.messages, x), l.mu.bytes+size
		l.held.Add(size)
	}
	clock.Wake(l.wake)
}

// flush sends the queued leases without waiting for more.
func (l *sender) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.leases) > 0 {
		l.mu.flushed = true
		clock.Wake(l.wake)
	}
}

func (l *sender) putLease(shard election.ShardID, m election.Message) {
	for i := range l.mu.leases {
		if l.mu.leases[i].Put(shard, m) {
			return
		}
	}
	if len(l.mu.leases) >= maxCourierLeases { // the oldest are of least use
		l.dropped.Add(uint64(len(l.mu.leases[0].Shards)))
		l.mu.leases = l.mu.leases[1:]
	}
	fresh := election.Leases{Shards: l.mu.spare}
	l.mu.spare = nil
	fresh.Put(shard, m)
	l.mu.leases = append(l.mu.leases, fresh)
}

// take dequeues as much as one stream message carries, or returns nil if the queue is empty.
func (l *sender) take() *peerv1.OwnRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.leases) == 0 && len(l.mu.messages) == 0 {
		return nil
	}
	out := &peerv1.OwnRequest{}
	for i := range l.mu.leases {
		out.Leases = append(out.Leases, l.mu.leases[i].AppendTo(nil))
		l.mu.spare = l.mu.leases[i].Shards[:0]
	}
	l.mu.leases, l.mu.flushed = nil, false
	size, n := 0, 0
	for n < len(l.mu.messages) && size < requestBytes {
		size += queuedSize(l.mu.messages[n])
		n++
	}
	out.Messages = append(out.Messages, l.mu.messages[:n]...)
	l.mu.messages = l.mu.messages[n:]
	l.mu.bytes -= size
	l.held.Add(-size)
	if len(l.mu.messages) == 0 {
		l.mu.messages = nil
	}
	return out
}

// urgent reports whether anything is queued that should not wait for more leases.
func (l *sender) urgent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.mu.messages) > 0 || l.mu.flushed
}

// gather waits until what is queued should be sent. It returns false when ctx has ended.
func (l *sender) gather(ctx context.Context) bool {
	if clock.Await(ctx, l.wake) != nil {
		return false
	}
	if l.urgent() {
		return true
	}
	enough := time.NewTimer(linger)
	defer enough.Stop()
	for !l.urgent() {
		select {
		case <-l.wake:
		case <-enough.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// run keeps a stream open until ctx ends.
func (l *sender) run(ctx context.Context) {
	defer l.held.Close()
	for next := 0; ctx.Err() == nil; next++ {
		addresses := l.addresses()
		if len(addresses) == 0 {
			clock.Sleep(ctx, courierPause)
			continue
		}
		address := addresses[next%len(addresses)]
		err := l.stream(ctx, address)
		l.up.Store(false)
		if errors.Is(err, errUnheard) {
			l.forget(address)
		}
		if status.Code(err) == codes.PermissionDenied && !clock.Sleep(ctx, removedRest) { // that does not pass soon
			return
		}
		if (next+1)%len(addresses) == 0 && !clock.Sleep(ctx, courierPause) {
			return
		}
	}
}

// errUnheard means that a node left messages unanswered.
var errUnheard = errors.New("a node of another region does not respond to election and replication messages; that region's nodes are tried in turn until one responds")

// stream sends to one node until it fails.
func (l *sender) stream(ctx context.Context, address string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	conn, err := l.conn(address)
	if err != nil {
		return err
	}
	var open atomic.Int64 // messages without a word
	watchdog := time.AfterFunc(openWithin, func() { cancel(errUnheard) })
	defer watchdog.Stop()
	stream, err := peerv1.NewPeerServiceClient(conn).Own(ctx)
	if err != nil {
		return err // never errUnheard: an attempt to connect goes on, and has its own timeouts
	}
	var wait patience
	wait.begin()
	watchdog.Reset(openWithin)
	open.Add(1)
	if err := stream.Send(l.first); err != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel(nil)
	reading.Go(func() {
		for {
			answer, err := stream.Recv()
			if err != nil {
				cancel(err)
				return
			}
			if ms := answer.GetTimeMs(); ms > 0 {
				l.heard(address, time.UnixMilli(ms))
			}
			wait.answered()
			if open.Add(-1) == 0 {
				watchdog.Stop()
				if open.Load() > 0 { // sent meanwhile
					watchdog.Reset(wait.timeout())
				}
			} else {
				watchdog.Reset(wait.timeout())
			}
			l.up.Store(true)
		}
	})
	clock.Wake(l.wake) // for what an earlier stream has left in the queue
	for l.gather(ctx) {
		for x := l.take(); x != nil; x = l.take() {
			if open.Add(1) == 1 {
				wait.begin()
				watchdog.Reset(wait.timeout())
			}
			if err := stream.Send(x); err != nil {
				return errors.Join(err, context.Cause(ctx))
			}
		}
	}
	return context.Cause(ctx)
}

// patience adapts a stream's timeout to its round trip. Only the fastest response counts, so a node that was busy for a while gets no more time
// for that. It is safe for concurrent use.
type patience struct {
	mu      sync.Mutex
	began   time.Time
	fastest time.Duration // 0 before the first response
}

// begin notes that a message is sent while no other awaits its response.
func (p *patience) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Now()
}

// answered notes a response.
func (p *patience) answered() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if took := time.Since(p.began); p.fastest == 0 || took < p.fastest {
		p.fastest = took
	}
}

// timeout returns how long the next response may take.
func (p *patience) timeout() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(unheard, p.fastest*3/2)
}

func queuedSize(x *peerv1.OwnMessage) int { return len(x.Message) + 16 + sizeOf(x.Entries) }

func sizeOf(entries [][]byte) (bytes int) {
	for _, e := range entries {
		bytes += len(e)
	}
	return bytes
}
