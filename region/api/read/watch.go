package read

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// maxQueued bounds the rows that wait to be sent to one watcher of a shard. If there are more, the watcher reads all rows.
	maxQueued = 1 << 14
	// maxBehind bounds the bytes that wait for a watcher on one node, beside the first changes of each shard. minBehind replaces it while
	// the node's queues are full.
	maxBehind, minBehind = 64 << 20, 2 << 20
	// changesBytes is about what changes take beside their rows.
	changesBytes = 1 << 10
	// maxSent bounds the sent rows that are remembered for a watcher and a shard. maxRemembered bounds them for all watchers.
	maxSent       = 1 << 16
	maxRemembered = 1 << 20
	// maxWholes bounds the watchers that read all rows at the same time.
	maxWholes = 4
	// wholeWithin is how long one of them counts.
	wholeWithin = 5 * time.Second
)

// Watch sends rows as they change. Whatever the consistency, rows come from this node's replicas, or from another node's for
// shards without a replica here. If a row changes again before it was sent, only the last change is sent.
//
// A watch ends when its timeline changes, and the client begins again. For one that begins with all rows, see subscription.
func (s *Server) Watch(in *watershedv1.WatchRequest, stream watershedv1.StateService_WatchServer) error {
	ctx := stream.Context()
	if in.GetSelection().GetComplete() != nil {
		return status.Error(codes.InvalidArgument, "Watch does not support the option `complete`: use Get or Scan")
	}
	only, err := relayed(ctx)
	if err != nil {
		return err
	}
	return s.withQuery(ctx, &watershedv1.ScanRequest{Selection: in.GetSelection()}, func(q *query) error {
		if err := watchable(q.sel.spec); err != nil {
			return err
		}
		h := &header{stream: stream, sent: make(chan struct{})}
		if in.GetSnapshot() {
			h.subscription = s.newSubscription(q, only != nil)
		}
		err := s.watchShards(ctx, q, only, in.GetResend(), h)
		if status.Code(err) == codes.Aborted && h.wasSent() {
			return errBeginAgain
		}
		return err
	})
}

// watchShards watches each segment of a query in each of its shards.
func (s *Server) watchShards(ctx context.Context, q *query, only []keyspace.ShardID, resend bool, h *header) error {
	shards, ctx := errgroup.WithContext(ctx)
	waiting := 0
	begun := make(chan struct{}, len(q.shards)*len(q.segments))
	for _, id := range q.shards {
		switch here := s.o.Router.Replica(id); {
		case !contains(only, id):
		case here != nil && here.Damage() == nil:
			for _, x := range q.segments {
				waiting++
				w := newWatch(s, here, q.view, x, h.part(ctx, id, x.needsCut()))
				w.mu.all, w.shards = resend, len(q.shards)
				w.subscribe(h.subscription)
				shards.Go(func() error { return w.run(ctx, begun) })
			}
		case only != nil:
			waiting++
			shards.Go(func() error { return s.o.Router.Status(s.o.Router.Elsewhere(id)) })
		default:
			waiting++
			in := &watershedv1.WatchRequest{Selection: q.forwarded().GetSelection(), Snapshot: h.subscription != nil, Resend: resend}
			send := h.part(ctx, id, true)
			shards.Go(func() error { return s.watchRemote(ctx, id, in, begun, send) })
		}
	}
	shards.Go(func() error {
		for range waiting {
			if err := clock.Await(ctx, begun); err != nil {
				return err
			}
		}
		return h.send(s.columns(q))
	})
	return shards.Wait()
}

// header is the first message of a watch, which promises that the watch sends every later change. It is sent when all shards
// are being watched, and rows wait for it.
type header struct {
	stream watershedv1.StateService_WatchServer
	sent   chan struct{} // closed when it was sent
	mu     sync.Mutex    // held while a message is sent

	subscription *subscription // nil unless the watch begins with all rows
}

func (h *header) send(columns *watershedv1.Columns) error {
	defer close(h.sent)
	return h.stream.Send(&watershedv1.WatchResponse{Columns: columns, Snapshot: h.subscription != nil})
}

func (h *header) wasSent() bool {
	select {
	case <-h.sent:
		return true
	default:
		return false
	}
}

// part returns what sends the messages of one more part of the watch, after the header. Each is a WatchResponse, or an encoded one.
func (h *header) part(ctx context.Context, id keyspace.ShardID, hasCuts bool) (send func(m any) error) {
	pass := h.stream.SendMsg
	if h.subscription != nil {
		pass = h.subscription.part(id, hasCuts, pass)
	}
	return func(m any) error {
		if clock.Await(ctx, h.sent) != nil {
			return ctx.Err()
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		return pass(m)
	}
}

// watch is one watcher of one segment in one shard. Its queue is bounded: a watcher that falls further behind reads all rows.
type watch struct {
	server  *Server
	replica *replica.Replica
	view    view
	segment *segment
	send    func(m any) error // takes a WatchResponse or an encoded one
	wake    chan struct{}     // holds one value
	shards  int               // that its stream has rows of

	// since is an index at which the shard's state had the job.
	since    uint64
	sent     map[sentKey]struct{} // rows that were sent, so that they can be retracted; nil if there were too many
	sessions sentSessions         // their bounds, for a session window
	keyBytes float64              // about the mean length of their keys
	held     int                  // bytes of sent and sessions in the server's account
	swept    sweep                // the last one

	subscription *subscription // nil unless the watch begins with all rows
	broadcast    *broadcast    // while it has joined one
	horizon      int64         // the last that a subscriber was told

	mu struct {
		sync.Mutex
		queue []*changes
		rows  int   // number of rows in queue
		all   bool  // changes were missed: read all rows
		err   error // why the watch ends

		sending bool // it has taken its queue, or is sending all rows
		lags    bool // the broadcast does not wait for it to take its queue

		behind int64 // bytes of queue that count towards maxBehind
		empty  bool  // the subscriber has no rows of this part yet, so it misses no retraction
		loan   *loan // nil unless it waits for a snapshot
	}
}

type sentKey struct {
	end int64
	key string
}

// sweep is a removal of expired rows from those that were sent.
type sweep struct {
	horizon int64
	left    int // rows
}

func newWatch(s *Server, r *replica.Replica, v view, x *segment, send func(m any) error) *watch {
	return &watch{server: s, replica: r, view: v, segment: x, send: send, wake: make(chan struct{}, 1), sent: map[sentKey]struct{}{},
		sessions: sentSessions{}, swept: sweep{horizon: crdt.MinTime}}
}

// run sends every change after it has sent to begun, which has room for that, until ctx ends.
func (w *watch) run(ctx context.Context, begun chan<- struct{}) error {
	at, err := w.server.awaitView(ctx, w.replica, w.view)
	if err != nil {
		return err
	}
	w.since = at.Index
	if err := w.awaitLeadersCut(ctx); err != nil {
		return err
	}
	w.server.awaitFed(ctx, w.replica, w.segment)
	defer w.close()
	defer w.server.broadcasts.join(w.server, w)()
	if w.view.outdated(w.replica.State()) { // the broadcast has seen that before this watch joined it
		return errOtherTimeline
	}
	g := w.segment.in(w.replica.State())
	if err := cmp.Or(w.segment.checkInput(g), checkFed(g)); err != nil {
		return err
	}
	begun <- struct{}{}
	var check <-chan time.Time
	if w.subscription != nil {
		check = time.Tick(staleAfter / 2)
	}
	for {
		if err := w.flush(ctx); err != nil {
			return err
		}
		select {
		case <-check:
			if err := w.checkFresh(); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-w.replica.Closed():
			return w.server.o.Router.Status(w.server.o.Router.Elsewhere(w.replica.Shard()))
		case <-w.wake:
		}
	}
}

// close frees what the watch holds. Its queue stays empty, also if the broadcast is still telling it of rows.
func (w *watch) close() {
	w.rescanAll()
	w.forget()
}

// enqueue queues rows that changed. It does not block.
func (w *watch) enqueue(t *changes) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t.retain()
	w.mu.rows += len(t.rows)
	w.mu.queue = append(w.mu.queue, t)
	if w.mu.all || w.overflows(t) {
		w.dropQueue()
	}
	clock.Wake(w.wake)
}

// overflows counts the changes that were queued last, and reports whether the queue is too long. The first are free, since one row may
// have any size. w.mu is held.
func (w *watch) overflows(last *changes) bool {
	var bytes int64
	if len(w.mu.queue) > 1 {
		bytes = int64(last.bytes + changesBytes)
	}
	w.mu.behind += bytes
	most := int64(maxBehind)
	if last.crowded {
		most = minBehind
	}
	if w.subscription != nil {
		return w.fallsBehind(bytes, most)
	}
	return w.mu.rows > maxQueued || w.mu.behind > most
}

// takeQueue empties the queue. The caller releases what it has held. w.mu is held.
func (w *watch) takeQueue() []*changes {
	queue := w.mu.queue
	if w.subscription != nil {
		w.subscription.behind.Add(-w.mu.behind)
	}
	w.mu.queue, w.mu.rows, w.mu.behind, w.mu.lags = nil, 0, 0, false
	return queue
}

// dropQueue makes the next flush read all rows instead of the queued ones. w.mu is held.
func (w *watch) dropQueue() {
	if !w.mu.empty && slices.ContainsFunc(w.mu.queue, func(t *changes) bool { return t.vanish }) {
		w.mu.err = cmp.Or(w.mu.err, errMissedRetractions)
	}
	releaseAll(w.takeQueue())
	w.mu.all = true
}

// rescanAll makes the next flush read all rows, because changes were missed.
func (w *watch) rescanAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropQueue()
	clock.Wake(w.wake)
}

// fail ends the watch. The first reason counts.
func (w *watch) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.err = cmp.Or(w.mu.err, err)
	clock.Wake(w.wake)
}

// flush sends the queued rows.
func (w *watch) flush(ctx context.Context) error {
	w.mu.Lock()
	queue, all, err := w.takeQueue(), w.mu.all, w.mu.err
	w.mu.all = all && w.borrows() // until it gets its snapshot
	w.mu.sending = true
	w.mu.Unlock()
	w.wakeBroadcast()
	defer w.sentQueue(queue)
	switch {
	case err != nil:
		return err
	case all:
		return w.sendAllRows(ctx)
	}
	latest := map[sentKey]*changes{} // only the last state of a row that changed several times
	if len(queue) > 1 {
		for _, t := range queue {
			for _, r := range t.rows {
				latest[keyOf(r)] = t
			}
		}
	}
	for _, t := range queue {
		b := &watchBatch{watch: w, ctx: ctx, name: t.name, state: t.reflects(w.segment.omitPoints), of: t}
		span := w.segment.span(t.g)
		shown := t.shown()
		for i, r := range t.rows {
			if r = w.segment.shape.of(r); r.End > span.To { // a session may have grown out of the span
				b.retractParts(r)
			}
			b.retractOutgrown(r, span)
			if r.End <= span.From || r.End > span.To || len(queue) > 1 && latest[keyOf(r)] != t {
				continue
			}
			if err := b.put(r, shown[i]); err != nil {
				return err
			}
		}
		if err := b.flush(); err != nil {
			return err
		}
	}
	if len(queue) == 0 || queue[len(queue)-1].partial {
		return nil
	}
	last := queue[len(queue)-1]
	w.expire(last.g) // last, since a queued row may have to retract one that has expired meanwhile
	return w.sendProgress(last)
}

// sentQueue ends a flush.
func (w *watch) sentQueue(queue []*changes) {
	releaseAll(queue)
	w.mu.Lock()
	w.mu.sending = false
	w.mu.Unlock()
	w.wakeBroadcast()
}

func (w *watch) wakeBroadcast() {
	if w.broadcast != nil {
		clock.Wake(w.broadcast.taken)
	}
}

// sendAllRows sends the current state of all rows.
func (w *watch) sendAllRows(ctx context.Context) (err error) {
	select {
	case w.server.wholes <- struct{}{}:
		leave := sync.OnceFunc(func() { <-w.server.wholes })
		defer time.AfterFunc(wholeWithin, leave).Stop() // a slow reader does not hold up others
		defer leave()
	case <-ctx.Done():
		return ctx.Err()
	}
	snap, first, err := w.snapshot(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	g := w.segment.in(snap.State)
	if g == nil { // the broadcast knows whether the job was deleted or the replica is being rebuilt
		return nil
	}
	if w.view.outdated(snap.State) {
		return errOtherTimeline
	}
	if len(w.sent) > maxSent/2 { // make room
		w.expire(g)
	}
	b := &watchBatch{watch: w, ctx: ctx, name: generationName(snap.State, g), meter: w.server.o.Readers.Meter(ctx),
		state: w.server.watchedState(w.replica, snap.State, g, w.segment.omitPoints)}
	defer b.meter.Stop()
	span := w.segment.span(g)
	span.Hidden = !first
	err = w.segment.read(snap, g, span, func(r *rows.Row) error {
		if err := b.meter.Check(); err != nil {
			return err
		}
		revise(r, snap, g)
		return b.add(r)
	})
	if err == nil {
		err = b.flush()
	}
	if err != nil || w.subscription == nil {
		return err
	}
	b.meter.Stop()
	return w.sendSynced(b.state)
}

// watchedState returns what a watch says of the state that its rows reflect.
func (s *Server) watchedState(r *replica.Replica, st *shard.State, g *shard.StageView, omitPoints bool) *watershedv1.ShardState {
	state := toAnswerState(r, s.o.Region, st, g, omitPoints)
	if g.Spec.Window.Kind == keyspace.Session {
		state.SessionsAfterMs = new(lastLostStart(g.Spec.Window, g.Horizon))
	}
	return state
}

func keyOf(r *rows.Row) sentKey { return sentKey{r.End, string(r.Key)} }
