package router

import (
	"context"
	"iter"
	"sync"
	"time"

	"google.golang.org/grpc"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// askAgainAfter is how long a node is not asked after a failure.
const askAgainAfter = time.Second

// request is one message to a node, which all reads share that come while the one before is unanswered.
type request struct {
	regionv1.UnflushedRequest
	answered chan struct{}
	answer   *regionv1.UnflushedResponse // nil after a failure
}

// await returns the answer, or nil if there is none when ctx ends.
func (q *request) await(ctx context.Context) *regionv1.UnflushedResponse {
	select {
	case <-q.answered:
	case <-ctx.Done():
	}
	select {
	case <-q.answered:
		return q.answer
	default:
		return nil
	}
}

// others yields the batchers of the region's other nodes.
func (r *Router) others() iter.Seq[*batcher] {
	return func(yield func(*batcher) bool) {
		for _, n := range r.Nodes() {
			if n.ID == r.o.Self {
				continue
			}
			if conn, err := r.o.Conns.To(n.ID, n.GRPC); err == nil && !yield(r.batchers.of(n.ID, conn, r.o.Deployment)) {
				return
			}
		}
	}
}

// batchers holds a batcher for each other node.
type batchers struct {
	mu sync.Mutex
	to map[string]*batcher
}

func (as *batchers) of(node string, conn *grpc.ClientConn, deployment string) *batcher {
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.to == nil {
		as.to = map[string]*batcher{}
	}
	if a := as.to[node]; a == nil || a.conn != conn {
		as.to[node] = &batcher{conn: conn, deployment: deployment}
	}
	return as.to[node]
}

// batcher sends requests to one node, one at a time, on a stream that ends with its connection at the latest.
type batcher struct {
	conn       *grpc.ClientConn
	deployment string
	stream     regionv1.ShardService_UnflushedClient // nil: none is open. It belongs to run.
	end        context.CancelFunc                    // of the stream

	mu struct {
		sync.Mutex
		next   *request  // nil for none
		sent   time.Time // when the unanswered request was sent; zero while run is not running
		failed time.Time
	}
}

// add has fill add to the next request, unless the node is not to be asked now.
func (a *batcher) add(now time.Time, fill func(*request)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	idle := a.mu.sent.IsZero()
	if now.Sub(a.mu.failed) < askAgainAfter || !idle && now.Sub(a.mu.sent) > AskWithin {
		return
	}
	if a.mu.next == nil {
		a.mu.next = &request{answered: make(chan struct{})}
		a.mu.next.Deployment = a.deployment
	}
	if fill(a.mu.next); idle {
		a.mu.sent = now
		go a.run()
	}
}

// run sends requests until none is left.
func (a *batcher) run() {
	for q := a.take(); q != nil; q = a.take() {
		var err error
		old := a.stream != nil // its failure may only mean that the node has restarted since
		q.answer, err = a.send(q)
		if err != nil {
			a.end()
			a.stream = nil
		}
		if err != nil && !old {
			a.mu.Lock()
			a.mu.failed = time.Now()
			a.mu.Unlock()
		}
		close(q.answered)
	}
}

// take returns the next request, or nil if run is to end.
func (a *batcher) take() *request {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.mu.next
	a.mu.next, a.mu.sent = nil, (time.Time{})
	if q != nil {
		a.mu.sent = time.Now()
	}
	return q
}

func (a *batcher) send(q *request) (_ *regionv1.UnflushedResponse, err error) {
	if a.stream == nil {
		var ctx context.Context
		ctx, a.end = context.WithCancel(context.Background())
		a.stream, err = regionv1.NewShardServiceClient(a.conn).Unflushed(ctx)
		if err != nil {
			return nil, err
		}
	}
	if err := a.stream.Send(&q.UnflushedRequest); err != nil {
		return nil, err
	}
	return a.stream.Recv()
}
