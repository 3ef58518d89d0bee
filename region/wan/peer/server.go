package peer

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
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Server answers the leaders of other regions: PeerService.Pull, Fetch and State. Summary and Submit are for the node to add. It
// is safe for concurrent use.
type Server struct {
	peerv1.UnimplementedPeerServiceServer

	id       Identity
	shard    func(number uint32) (*Shard, group.Member)
	address  func(node string) string
	queue    *limit.Limit
	refused  *refusals
	beats    heartbeats
	entries  atomic.Uint64
	bytes    atomic.Uint64
	quit     chan struct{}
	stopping sync.Once
	mu       sync.Mutex // held while a stream begins, and while closing
	streams  sync.WaitGroup
}

// NewServer returns a Server for a node's shards. shard returns a shard by number or, if the node has no replica of it, its
// likely leader. address returns the gRPC address of a node of this region. queue bounds the bytes queued for and from
// pullers; nil means no bound.
func NewServer(id Identity, shard func(number uint32) (*Shard, group.Member), address func(node string) string,
	queue *limit.Limit, logger hclog.Logger,
) *Server {
	logger = cmp.Or(logger, hclog.NewNullLogger())
	return &Server{
		id: id, shard: shard, address: address, queue: queue, refused: newRefusals(logger), quit: make(chan struct{}),
		beats: heartbeats{byLink: map[linkKey]*heartbeat{}},
	}
}

// Refused returns how many calls of other regions were refused, by reason.
func (s *Server) Refused() map[string]uint64 { return s.refused.snapshot() }

// Sent returns how many commands were sent to other regions, and their bytes.
func (s *Server) Sent() (entries, bytes uint64) { return s.entries.Load(), s.bytes.Load() }

// Close ends all streams and refuses later calls. It does not wait: a stream that sends to a dead peer ends only with the
// gRPC server.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping.Do(func() { close(s.quit) })
}

// Wait returns when no stream uses a replica any more. Call it after Close and after the gRPC server has stopped, but
// before the replicas are closed.
func (s *Server) Wait() { s.streams.Wait() }

// enter registers a stream. Call leave when it ends.
func (s *Server) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if clock.Closed(s.quit) {
		return errStopping
	}
	s.streams.Add(1)
	return nil
}

// Check refuses a caller that does not belong to this deployment; the other methods of the service use it too.
func (s *Server) Check(h *peerv1.Hello) error {
	reason, text := s.id.check(h)
	switch reason {
	case "":
		return nil
	case removed:
		return s.id.attachEntry(s.refused.note(reason, text))
	}
	return s.refused.note(reason, text)
}

// Cluster returns the id of the Kafka cluster that this region reads, or "" if it is not known.
func (s *Server) Cluster() string { return s.id.Cluster.ID() }

// admit returns the shard that a caller means, if this node may answer for it.
func (s *Server) admit(h *peerv1.Hello) (*Shard, error) {
	if err := s.Check(h); err != nil {
		return nil, err
	}
	if region := crdt.RegionID(h.Region); s.id.Cluster.sharedWith(region, h.Kafka) {
		return nil, s.refused.note("kafka", SharedCluster(s.id.Self, region, h.Kafka))
	}
	sh, elsewhere := s.shard(h.Shard)
	if sh == nil {
		return nil, router.Status(&group.NotLeaderError{Leader: elsewhere}, s.address)
	}
	if r := sh.o.Replica; !r.IsLeader() {
		return nil, router.Status(&group.NotLeaderError{Leader: r.Leader()}, s.address)
	}
	return sh, nil
}

// Pull streams what a shard applied to a peer.
func (s *Server) Pull(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	ctx, cancel := s.id.Cluster.bind(stream.Context())
	defer cancel()
	in := newRequestQueue(s.queue)
	defer in.close()
	go in.receive(stream)
	first, err := in.first(ctx, s.quit)
	if err != nil {
		return router.Status(err, s.address)
	}
	sh, err := s.admit(first.Hello)
	if err != nil {
		return err
	}
	sh.warnIfNotAdmitted(crdt.RegionID(first.Hello.Region))
	f := &pullStream{server: s, shard: sh, stream: stream, in: in,
		teller: teller{short: first.TakesShort, wholeAfter: sh.o.Timing.Whole}}
	f.out = &schedule{replica: sh.o.Replica, self: s.id.Self, forward: sh.o.Timing.Forward, reported: newPeerSummaries(), queue: s.queue,
		scanned: first.Cursor, packs: first.TakesShort, echoes: sh.receivedFrom(crdt.RegionID(first.Hello.Region)), began: sh.o.Replica.State().Index}
	if first.Cursor > f.out.began { // of a log that this region has forgotten
		f.out.scanned = 0
	}
	if first.Fetches {
		f.seeks = first.Cursor == 0
		f.out.flows = &flowControl{began: f.out.began, unacknowledged: map[flowKey]int64{}}
	}
	var leave func()
	f.member = &member{number: first.Stream, replica: sh.o.Replica, speak: make(chan struct{}, 1), heard: time.Now()}
	f.heartbeat, leave = s.beats.join(linkKey{first.Hello.Region, first.Link}, f.member, sh.o.Timing.Heartbeat)
	defer leave()
	defer sh.expectWatches(first)()
	err = f.run(ctx)
	if errors.Is(err, ErrProtocol) {
		return s.refused.note("protocol", fmt.Sprintf("region %s: %v", first.Hello.Region, err))
	}
	return router.Status(err, s.address)
}

// requestQueue queues a puller's messages.
type requestQueue struct {
	wake  chan struct{} // has a value when there is anything new
	queue *limit.Limit  // of bytes
	mu    sync.Mutex
	list  []*peerv1.PullRequest
	size  int64 // of list, in bytes
	err   error
}

// maxIntake bounds the messages of a puller that wait to be looked at.
const maxIntake = 1 << 10

func newRequestQueue(queue *limit.Limit) *requestQueue {
	return &requestQueue{wake: make(chan struct{}, 1), queue: queue}
}

// add queues a message, or the error that ended the stream.
func (in *requestQueue) add(m *peerv1.PullRequest, err error) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	size := int64(proto.Size(m))
	switch {
	case err != nil:
	case in.err != nil: // it is over
		err = in.err
	case len(in.list) == maxIntake:
		err = fmt.Errorf("%w: %d messages wait", ErrProtocol, maxIntake)
	default:
		err = in.queue.Take(size)
	}
	in.err = err
	if err == nil {
		in.list, in.size = append(in.list, m), in.size+size
	}
	return err
}

// close makes the queue drop further messages.
func (in *requestQueue) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.err = errors.Join(in.err, io.EOF)
	in.clear()
}

func (in *requestQueue) clear() {
	in.queue.Give(in.size)
	in.list, in.size = nil, 0
}

// receive takes in the puller's messages until the stream ends.
func (in *requestQueue) receive(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) {
	for {
		err := in.add(stream.Recv())
		clock.Wake(in.wake)
		if err != nil {
			return
		}
	}
}

// take returns what has come since the last call.
func (in *requestQueue) take() ([]*peerv1.PullRequest, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	list := in.list
	in.clear()
	return list, in.err
}

// first waits for the first message, and puts it back.
func (in *requestQueue) first(ctx context.Context, quit chan struct{}) (*peerv1.PullRequest, error) {
	patience := time.NewTimer(10 * time.Second)
	defer patience.Stop()
	select {
	case <-in.wake:
	case <-patience.C:
		return nil, status.Error(codes.DeadlineExceeded, "timed out waiting for the first message of a replication stream. The stream is closed, and the region that opened it reconnects automatically")
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-quit:
		return nil, errStopping
	}
	clock.Wake(in.wake) // the wait above may have taken the signal of a later message too
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.list) == 0 {
		return nil, in.err
	}
	return in.list[0], nil
}

var errStopping = status.Error(codes.Unavailable, "the node is stopping")
