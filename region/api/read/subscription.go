package read

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// staleAfter is how long a subscriber is served by a replica that does not hear from its leader.
const staleAfter = 10 * time.Second

var errTooSlow = router.WithReason(codes.ResourceExhausted, "too slow",
	"the subscriber is too slow: the changes that waited for it took more than %d MiB, or than the node's `memory` has room for. Read faster or select fewer keys, and subscribe again", maxBehind>>20)

// subscription is what the parts of a watch that begins with all rows share. A part is a segment in a shard, or a shard on another node.
type subscription struct {
	consistent bool
	relayed    bool // its client is a node, which waits for the same cut from all shards, changed or not
	counter    prometheus.Counter
	behind     atomic.Int64 // see maxBehind
	slow       atomic.Bool

	// These are used by one sender at a time.
	parts []*partState
	news  bool // the subscriber waits for a Synced
}

// partState is how far one part of a subscription is.
type partState struct {
	shard  keyspace.ShardID
	synced *watershedv1.Synced // the last one; nil before it, and if rows have left its cut
}

func (s *Server) newSubscription(q *query, relayed bool) *subscription {
	return &subscription{consistent: q.segments[len(q.segments)-1].needsCut(), relayed: relayed, counter: s.slow, news: true}
}

// part adds a part, and returns what takes its messages. hasCuts says that its rows are those of a consistent generation. A Synced is
// passed on only when all parts have sent one, and all shards stand at the same cuts.
func (s *subscription) part(id keyspace.ShardID, hasCuts bool, send func(m any) error) func(m any) error {
	own := &partState{shard: id}
	s.parts = append(s.parts, own)
	return func(m any) error {
		response, _ := m.(*watershedv1.WatchResponse)
		synced := response.GetSynced()
		if synced == nil {
			if s.consistent && hasCuts {
				own.synced, s.news = nil, true
			}
			return send(m)
		}
		own.synced = synced
		cut, ok := s.cutOf(id)
		if !s.news || !ok {
			return nil
		}
		s.news = s.consistent && s.relayed
		return send(&watershedv1.WatchResponse{Synced: &watershedv1.Synced{CutId: cut}})
	}
}

// cutOf names the cuts of a shard's segments, as query.cutIn does. It is ok if all parts are synced, and the other shards agree.
func (s *subscription) cutOf(id keyspace.ShardID) (cut uint64, ok bool) {
	cuts := map[keyspace.ShardID]uint64{}
	for _, p := range s.parts {
		if p.synced == nil {
			return 0, false
		}
		cuts[p.shard] += p.synced.GetCutId()
	}
	cut = cuts[id]
	for _, other := range cuts {
		if s.consistent && other != cut {
			return 0, false
		}
	}
	return cut, true
}

// subscribe makes a new watch a part of a subscription, unless that is nil.
func (w *watch) subscribe(s *subscription) {
	if s == nil {
		return
	}
	w.subscription, w.horizon = s, crdt.MinTime
	w.mu.all, w.mu.empty = true, true
	if w.segment.retractsUnsent() {
		w.sent, w.sessions = nil, nil
	}
}

// fallsBehind counts bytes that were queued, and ends the watch if more than most wait in all its parts. w.mu is held.
func (w *watch) fallsBehind(bytes, most int64) bool {
	s := w.subscription
	if bytes > 0 && s.behind.Add(bytes) > most && !s.slow.Swap(true) {
		s.counter.Inc()
	}
	if !s.slow.Load() {
		return false
	}
	w.mu.err = cmp.Or(w.mu.err, errTooSlow)
	return true
}

// checkFresh fails if the replica may lack changes, so that the subscriber looks for another.
func (w *watch) checkFresh() error {
	if w.replica.Staleness() <= staleAfter {
		return nil
	}
	return status.Errorf(codes.Unavailable, "this node's replica of shard %d has not heard from its leader for %s: ask another node", w.replica.Shard(), staleAfter)
}

// loan is a subscriber's request for a snapshot.
type loan struct {
	index uint64          // the least that will do
	snap  *shard.Snapshot // nil until it is granted
}

// borrows reports whether the watch sends all rows from a snapshot of its broadcast. Where that compares views, any watch must: it
// hears nothing of a row that has changed and changed back between two of them.
func (w *watch) borrows() bool {
	return w.subscription != nil || w.segment.spec.Source() != w.segment.spec
}

// snapshot returns the state from which all rows are sent. first says that a subscriber has none of them yet.
//
// A subscriber borrows the snapshot that its broadcast compares the next one with. With any other, it could miss a row that changes and
// changes back, or get a queued row after a later version.
func (w *watch) snapshot(ctx context.Context) (snap *shard.Snapshot, first bool, err error) {
	if !w.borrows() {
		snap, err = snapshotAt(ctx, w.replica, w.segment)
		return snap, false, err
	}
	l := &loan{index: w.replica.State().Index}
	w.mu.Lock()
	w.mu.loan, first = l, w.mu.empty
	w.mu.Unlock()
	w.broadcast.ask()
	err = w.awaitLoan(ctx, l)
	w.mu.Lock()
	w.mu.loan = nil
	w.mu.Unlock()
	if err == nil {
		err = w.segment.checkRetired(l.snap.State, w.view)
	}
	if err != nil && l.snap != nil {
		_ = l.snap.Close() // the client needs the first error
	}
	clock.Wake(w.wake) // changes may have been queued since the loan
	return l.snap, first, err
}

func (w *watch) awaitLoan(ctx context.Context, l *loan) error {
	var late <-chan time.Time
	if w.segment.needsCut() {
		late = time.After(cutWithin)
	}
	for {
		w.mu.Lock()
		granted, err := l.snap != nil, w.mu.err
		w.mu.Unlock()
		if granted || err != nil {
			return err
		}
		select {
		case <-w.wake:
		case <-late:
			return errNoCut
		case <-w.replica.Closed():
			return w.server.o.Router.Status(w.server.o.Router.Elsewhere(w.replica.Shard()))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *broadcast) ask() {
	f.asked.Store(true)
	clock.Wake(f.wake)
	clock.Wake(f.taken) // it has nothing to do
}

// lend gives the snapshot of a flush to the subscribers that wait for one. From then on, changes are queued for them.
func (f *broadcast) lend(snap *shard.Snapshot) {
	if !f.asked.Swap(false) {
		return
	}
	f.each(func(w *watch) {
		w.mu.Lock()
		defer w.mu.Unlock()
		switch l := w.mu.loan; {
		case l == nil || l.snap != nil:
		case snap.Index < l.index:
			f.ask()
		default:
			l.snap = snap.Share()
			w.mu.all, w.mu.empty = false, false
			clock.Wake(w.wake)
		}
	})
}

// progress is what subscribers must hear of, even if no row has changed.
type progress struct {
	horizon int64
	cut     uint64
}

func (f *broadcast) progressOf(g *shard.StageView) (p progress) {
	if f.needsCut {
		p.cut = uint64(g.ShownCut())
	}
	if f.window.Kind != keyspace.Global {
		p.horizon = g.Horizon
	}
	return p
}

// mark queues changes without rows for the subscribers, after those of a flush. For a consistent job, they end a cut.
func (f *broadcast) mark(t *changes) {
	now := f.progressOf(t.g)
	if now == f.marked && (!f.needsCut || len(t.rows) == 0) {
		return
	}
	f.marked = now
	mark := &changes{g: t.g, state: t.state, bare: t.bare}
	f.each(func(w *watch) {
		if w.subscription != nil {
			w.enqueue(mark)
		}
	})
}

// sendProgress tells a subscriber how far the changes that it was just sent go. An earlier mark among them says nothing, since only the
// last version of each row was sent.
func (w *watch) sendProgress(last *changes) error {
	state := last.reflects(w.segment.omitPoints)
	switch {
	case w.subscription == nil:
		return nil
	case w.segment.needsCut() && len(last.rows) == 0:
		return w.sendSynced(state)
	}
	return w.sendHorizon(state)
}

// sendHorizon tells a subscriber which windows have expired, unless it knows.
func (w *watch) sendHorizon(state *watershedv1.ShardState) error {
	if w.segment.spec.Window.Kind == keyspace.Global || state.GetHorizonMs() == w.horizon {
		return nil
	}
	w.horizon = state.GetHorizonMs()
	return w.send(&watershedv1.WatchResponse{Shard: state})
}

// sendSynced says that the subscriber has all rows of a state.
func (w *watch) sendSynced(state *watershedv1.ShardState) error {
	if err := w.sendHorizon(state); err != nil {
		return err
	}
	return w.send(&watershedv1.WatchResponse{Synced: &watershedv1.Synced{CutId: state.GetCutId()}})
}
