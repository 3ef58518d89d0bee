package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

const (
	// maxFetches is how many flows of a session are fetched at once.
	maxFetches = 4
	// fetchTime is about how long a Fetch should take: much longer than a round trip, but other flows wait that long for their turn.
	fetchTime = time.Second
)

// post has the session's goroutine run a function. Fetches and state transfers report that way, so the backlog needs no lock.
func (s *session) post(f func() error) {
	s.queue.Lock()
	s.queue.posted = append(s.queue.posted, f)
	s.queue.Unlock()
	clock.Wake(s.wake)
}

func (s *session) runPosted() (err error) {
	s.queue.Lock()
	posted := s.queue.posted
	s.queue.posted = nil
	s.queue.Unlock()
	for _, f := range posted {
		if failed := f(); err == nil {
			err = failed
		}
	}
	return err
}

// catchUp starts the fetches that are due, and applies some of what they have brought. It wakes the session if there is more.
func (s *session) catchUp(ctx context.Context) error {
	if err := s.runPosted(); err != nil || len(s.backlog.flows) == 0 || !s.begun {
		return err
	}
	s.startFetches(ctx, time.Now())
	if f := s.applicable(); f != nil {
		clock.Wake(s.wake)
		return s.takeArrived(ctx, f)
	}
	return nil
}

// applicable returns any flow whose first command can be proposed, or nil.
func (s *session) applicable() *flow {
	for _, f := range s.backlog.flows {
		if f.arrivedCount() > 0 && !s.replaces(f.key) {
			return f
		}
	}
	return nil
}

// mayFetch reports whether there is room for another fetch. A link that is faster than the shard would otherwise bring maxFetch bytes
// of every flow into memory. If nothing can be applied, only a fetch can free memory.
func (s *session) mayFetch() bool {
	return s.fetches < maxFetches && (s.backlog.held <= Window || s.applicable() == nil)
}

// takeArrived proposes the first commands of a flow. They are few, since the stream's own entries wait meanwhile.
func (s *session) takeArrived(ctx context.Context, f *flow) error {
	r, n, gaps := s.newRound(), 0, s.gaps.Load()
	for bytes := 0; n < min(f.arrivedCount(), maxInFlight) && bytes < maxBatch; n++ {
		x := &f.queue[n]
		if bytes += len(x.raw); len(x.raw) == 0 {
			continue
		}
		c, _, err := s.decode(*x)
		if err != nil {
			s.cursor = min(s.cursor, x.index-1) // so that the next stream brings it anew
			return err
		}
		if err := s.propose(ctx, r, c, *x); err != nil {
			return err
		}
	}
	if err := s.await(ctx, r); err != nil {
		return err
	}
	f.gapped, f.overlaps = s.gaps.Load() > gaps, len(r.underWay) < n
	s.backlog.pop(f, n)
	return nil
}

// startFetches gives the flows their turns. When memory is short, those go first that have a part of a command.
func (s *session) startFetches(ctx context.Context, now time.Time) {
	if !s.mayFetch() {
		return
	}
	var due []*flow
	for _, f := range s.backlog.flows {
		awaitsState := s.replaces(f.key) || f.gapped && s.shard.transferring.Load()
		if f.arrivedCount() == 0 && !f.fetching && !f.waits && !awaitsState && !now.Before(f.turn) {
			due = append(due, f)
		}
	}
	slices.SortFunc(due, func(a, b *flow) int {
		if s.backlog.held > Window && len(a.partial) != len(b.partial) {
			return len(b.partial) - len(a.partial)
		}
		return a.turn.Compare(b.turn)
	})
	for _, f := range due[:min(len(due), maxFetches-s.fetches)] {
		req := s.fetchRequest(f)
		f.fetching = true
		s.fetches++
		s.running.Go(func() {
			err := s.overBulk(ctx, func(ctx context.Context, conn *link) error { return s.fetchPieces(ctx, conn, f, req) })
			took := time.Since(now)
			s.post(func() error { return s.endFetch(ctx, f, took, err) })
		})
	}
}

func (s *session) fetchRequest(f *flow) *peerv1.FetchRequest {
	req, st := f.request(s.fetchLimit), s.replica.State()
	req.Hello = s.shard.o.Hello(s.replica.Config().Shard)
	if f.key.isTables() {
		req.Marks = st.Tables().Tips.Append(nil)
	} else if g := st.Generation(f.key.generation); g != nil && (f.overlaps || !f.key.isFrom(s.peer)) {
		req.Have = crdt.AppendFrontier(nil, g.OriginPoints(f.key.origin))
	}
	return req
}

// fetchPieces makes one call, and posts the pieces as they come.
func (s *session) fetchPieces(ctx context.Context, conn *link, f *flow, req *peerv1.FetchRequest) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).Fetch(ctx, req)
	if err != nil {
		return err
	}
	var unpacker packer
	for left := int64(req.Limit); ; {
		m, err := receiveWithin(conn, stream, cancel, s.grace())
		if errors.Is(err, io.EOF) && left < int64(req.Limit) {
			return nil
		} else if err != nil {
			return err
		}
		for _, p := range m.Pieces {
			if p.Entry == nil || left <= 0 {
				return fmt.Errorf("%w: it sent an empty entry, or more than the %d bytes that were requested. If this repeats, report a bug", ErrProtocol, req.Limit)
			}
			left -= costOf(p.Entry)
			s.countEntry(f.key, p.Entry, !p.More)
			p.Entry.Command, err = unpacker.unpack(p.Entry)
			if err != nil {
				return err
			}
			s.post(func() error { return s.backlog.add(f, p) })
		}
	}
}

// endFetch takes the result of a fetch.
func (s *session) endFetch(ctx context.Context, f *flow, took time.Duration, err error) error {
	s.fetches--
	f.fetching, f.turn = false, time.Now()
	switch {
	case ctx.Err() != nil:
	case err == nil:
		f.failure, s.fetchLimit = nil, nextFetchLimit(s.fetchLimit, took)
	case errors.Is(err, ErrProtocol):
		return err
	default:
		if f.failure != nil && s.warned.Due("fetch") {
			s.logger.Warn("can't fetch the backlog from the other region; retrying", "address", s.conn.target.Address, "error", err)
		}
		f.failure, f.turn = err, f.turn.Add(s.timing.FirstPause)
	}
	return nil
}

// nextFetchLimit adapts the size of fetches to the link.
func nextFetchLimit(limit int, took time.Duration) int {
	if took < fetchTime {
		return min(2*limit, maxFetch)
	}
	return max(int(float64(limit)*fetchTime.Seconds()/took.Seconds()), minFetch)
}

// replaces reports whether a state transfer is replacing what a flow adds to. Its commands wait for that, since they continue the new state.
func (s *session) replaces(key flowKey) bool {
	return s.replacing != nil && *s.replacing == key.originKey
}

// startTransfer starts a state transfer beside the stream, unless the shard has one under way. The zero key stands for the tables.
// The session's goroutine calls done with the result, unless the session has ended.
func (s *session) startTransfer(ctx context.Context, key originKey, run func(context.Context, *link) error, done func(error)) (started bool) {
	if !s.shard.joining.TryLock() { // a session that ends could not interrupt the wait for it
		return false
	}
	defer s.shard.joining.Unlock()
	if !s.shard.transferring.CompareAndSwap(false, true) {
		return false
	}
	s.replacing = &key
	s.watch.setTimeout(joinPatience * s.timing.Silence)
	s.running.Go(func() {
		err := s.overBulk(ctx, run)
		s.post(func() error {
			s.countState()
			for _, f := range s.backlog.flows {
				if s.replaces(f.key) {
					f.gapped, f.overlaps = false, true
				}
			}
			s.replacing = nil
			s.shard.transferring.Store(false)
			if ctx.Err() == nil {
				s.watch.setTimeout(s.timing.Silence)
				done(err)
			}
			return nil
		})
	})
	return true
}
