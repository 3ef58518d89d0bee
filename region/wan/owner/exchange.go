package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// ExchangeOptions says what an Exchange works on.
type ExchangeOptions struct {
	Self crdt.RegionID
	// Hello returns what a node of a region says of itself: of this one, and of the ones whose messages are forwarded.
	Hello func(of crdt.RegionID) *peerv1.Hello
	// Check refuses a caller that does not belong to the deployment.
	Check     func(*peerv1.Hello) error
	Directory Directory
	// Conn returns a connection to an address of another region, Forget closes it; Near is Conn for this region.
	Conn   func(region, address string) (*grpc.ClientConn, error)
	Near   func(address string) (*grpc.ClientConn, error)
	Forget func(address string)
	// Shard returns a shard that is on this node, nil if it isn't.
	Shard func(keyspace.ShardID) *Shard
	// Leader returns the address of the node of this region that leads a shard, as far as this one knows; "" for this one
	// itself and where none is known.
	Leader func(keyspace.ShardID) string
	Shards int
	Clock  Clock         // that of the shards
	Wall   *WallClock    // is told of the clocks of nodes that answer
	Memory budget.Memory // if set, it is charged for the messages that wait
	Logger hclog.Logger  // default: none
}

// Directory knows where the nodes of other regions are; *peer.Directory is one.
type Directory interface {
	Regions() []crdt.RegionID
	// Addresses returns where to dial a region, in the order to be tried.
	Addresses(region crdt.RegionID) []string
}

// Exchange carries messages between the leaders of shards in different regions, of all shards that a node leads together.
// It is safe for concurrent use.
type Exchange struct {
	o       ExchangeOptions
	dropped atomic.Uint64
	taken   atomic.Uint64 // messages
	sent    atomic.Uint64
	ctx     context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		ended   bool
		senders map[route]*sender
	}
}

// route is where a sender leads, and on whose behalf.
type route struct {
	to   string // a region's name, or the address of a node of this region
	near bool
	from crdt.RegionID
}

// NewExchange returns an Exchange. Close ends it.
func NewExchange(o ExchangeOptions) *Exchange {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	x := &Exchange{o: o}
	x.ctx, x.end = context.WithCancel(context.Background())
	x.mu.senders = map[route]*sender{}
	return x
}

// Close ends all senders. What waits is dropped.
func (x *Exchange) Close() {
	x.mu.Lock()
	x.mu.ended = true
	x.mu.Unlock()
	x.end()
	x.running.Wait()
}

// Dropped returns how many messages were dropped because the queue was full or they were invalid.
func (x *Exchange) Dropped() uint64 { return x.dropped.Load() }

// Sent returns how many messages were sent.
func (x *Exchange) Sent() uint64 { return x.sent.Load() }

// Taken returns how many messages were received.
func (x *Exchange) Taken() uint64 { return x.taken.Load() }

// Send queues a message for another region's leader of a shard.
func (x *Exchange) Send(to crdt.RegionID, id keyspace.ShardID, m election.Message, entries [][]byte) {
	if l := x.senderTo(route{to: string(to), from: x.o.Self}); l != nil {
		x.sent.Add(1)
		l.put(uint32(id), m, entries)
	}
}

// Flush sends the queued leases without waiting for those of more shards.
func (x *Exchange) Flush() { x.flush(false) }

func (x *Exchange) flush(near bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for r, l := range x.mu.senders {
		if r.near == near {
			l.flush()
		}
	}
}

// maxSenders bounds the senders of a node: to each region, and from each region to each node of the local one.
const maxSenders = 1 << 12

func (x *Exchange) senderTo(r route) *sender {
	x.mu.Lock()
	defer x.mu.Unlock()
	l := x.mu.senders[r]
	if l != nil || x.mu.ended {
		return l
	}
	if len(x.mu.senders) >= maxSenders {
		x.dropped.Add(1)
		return nil
	}
	l = newSender(&peerv1.OwnRequest{Hello: x.o.Hello(r.from), Forwarded: r.near}, &x.dropped)
	l.heard, l.held = x.o.Wall.Observe, budget.Open(x.o.Memory)
	l.conn = func(address string) (*grpc.ClientConn, error) { return x.o.Conn(r.to, address) }
	l.forget, l.addresses = x.o.Forget, func() []string { return x.o.Directory.Addresses(crdt.RegionID(r.to)) }
	if r.near {
		l.conn, l.forget, l.addresses = x.o.Near, func(string) {}, func() []string { return []string{r.to} }
	}
	x.mu.senders[r] = l
	x.running.Go(func() { l.run(x.ctx) })
	return l
}

// Own serves another node's sender.
func (x *Exchange) Own(stream grpc.BidiStreamingServer[peerv1.OwnRequest, peerv1.OwnResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := x.o.Check(first.GetHello()); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- x.receive(stream, first) }()
	select {
	case err := <-ended:
		return err
	case <-x.ctx.Done():
		return status.Error(codes.Unavailable, "the node is stopping")
	}
}

// receive reads a sender's stream until it ends.
func (x *Exchange) receive(stream grpc.BidiStreamingServer[peerv1.OwnRequest, peerv1.OwnResponse], first *peerv1.OwnRequest) (err error) {
	from := crdt.RegionID(first.GetHello().GetRegion())
	for m := first; ; {
		x.take(from, m, first.GetForwarded())
		if err := stream.Send(&peerv1.OwnResponse{TimeMs: time.Now().UnixMilli()}); err != nil {
			return err
		}
		if m, err = stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// take delivers messages to their shards. It drops invalid ones and keeps the stream open, because all other shards get
// their leases through it.
func (x *Exchange) take(from crdt.RegionID, in *peerv1.OwnRequest, forwarded bool) {
	a := arrival{from, forwarded, x.o.Clock.Now()}
	for _, raw := range in.GetLeases() {
		list, err := election.DecodeLeases(raw)
		if err != nil {
			x.dropInvalid(from, err)
			continue
		}
		for i := range list.Shards {
			id, m := list.Message(i)
			x.deliver(a, uint32(id), m, nil)
		}
	}
	if len(in.GetLeases()) > 0 && !forwarded {
		x.flush(true)
	}
	for _, raw := range in.GetMessages() {
		m, err := election.DecodeMessage(raw.GetMessage())
		if err == nil {
			err = checkEntries(m, raw.GetEntries())
		}
		if err != nil {
			x.dropInvalid(from, err)
			continue
		}
		x.deliver(a, raw.GetShard(), m, raw.GetEntries())
	}
}

func (x *Exchange) dropInvalid(from crdt.RegionID, err error) {
	x.dropped.Add(1)
	x.o.Logger.Warn("a message about who owns a shard makes no sense", "from", from, "error", err)
}

func checkEntries(m election.Message, list [][]byte) error {
	if m.Kind != election.Entries && len(list) > 0 {
		return errors.New("replication protocol violation by another region: it sent log entries in a message type that can't carry any. The message is dropped; if this repeats, report a bug")
	}
	size := 0
	for _, e := range list {
		if size += len(e); len(e) > ownedtable.MaxEntry || size > ownedlog.MaxBytes {
			return fmt.Errorf("replication protocol violation by another region: its log entries exceed the size limit of %d bytes each, or %d per message. The message is dropped; if this repeats, report a bug", ownedtable.MaxEntry, ownedlog.MaxBytes)
		}
	}
	return nil
}

// arrival describes how the messages of one request have arrived.
type arrival struct {
	from      crdt.RegionID
	forwarded bool // by another node of this region
	at        time.Duration
}

func (x *Exchange) deliver(a arrival, id uint32, m election.Message, entries [][]byte) {
	if int(id) >= x.o.Shards {
		x.dropped.Add(1)
		return
	}
	x.taken.Add(1)
	at := keyspace.ShardID(id)
	if s := x.o.Shard(at); s != nil && s.offerAt(a.at, a.from, &m, entries) {
		return
	}
	leader := x.o.Leader(at)
	if a.forwarded || leader == "" {
		x.dropped.Add(1)
		return
	}
	if l := x.senderTo(route{to: leader, near: true, from: a.from}); l != nil {
		l.put(id, m, entries)
	}
}
