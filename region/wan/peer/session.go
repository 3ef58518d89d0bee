package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Window is a peer's credit: the bytes of entries that may be in flight or queued here, give or take a message.
const Window = 8 << 20

// maxQueue bounds the messages with entries that wait here; a peer that keeps to its credit sends fewer.
const maxQueue = 1 << 12

// sayEvery is the longest interval between a puller's messages on a stream, or the replies to heartbeats that stand for them. It is well
// below pullerSilence.
const sayEvery = 3 * time.Second

// session is one Pull stream of a puller.
type session struct {
	*puller
	listener listener
	conn     *link
	stream   grpc.BidiStreamingClient[peerv1.PullRequest, peerv1.PullResponse]
	watch    *watchdog
	silent   atomic.Bool    // it was given up for its silence
	short    atomic.Bool    // the peer takes short summaries
	reported *peerSummaries // of this stream; by puller.mu
	news     uint64         // how often the peer told summaries; by puller.mu
	settled  bool           // the shard held all of them when it last compared, and they have not changed since; by puller.mu

	teller   teller
	edition  uint64 // of the summaries, as told
	packer   packer
	tips     table.Tips    // own, as told
	granted  atomic.Uint64 // bytes of entries that the peer was allowed
	received uint64        // bytes of entries that it sent; of receive
	saidAt   time.Time
	looked   comparison // what look last looked at
	even     bool       // whether that left nothing to be taken
	begun    bool       // a message of the stream was worked on

	begunAt   time.Time
	running   sync.WaitGroup // receive, the fetches and the state transfer
	fetches   int            // under way
	replacing *originKey     // of the state transfer under way; see startTransfer
	elsewhere []string       // as told; see peerv1.PullRequest
	fallback  fallback
	unreached report // see followLevel

	queue struct {
		sync.Mutex
		items    []queuedMessage
		posted   []func() error // see post
		messages uint64         // that have come; see peerv1.Heartbeat
		applied  uint64         // the highest of all items so far
		err      error          // what ended the stream
	}
	held *budget.Account // for the entries that have come, until they are applied
	wake chan struct{}   // has a value when the queue has changed, or a tick is needed
}

var errSilent = errors.New("replication stream timed out: no message from the sending region. This region reconnects automatically; if this persists, check the network between the regions")

// comparison is the input of a comparison: the local state, what the peer reported, and how much of that was taken.
type comparison struct{ index, news, cursor uint64 }

// queuedMessage is a message that waits to be worked on, without its summaries.
type queuedMessage struct {
	entries []*peerv1.Entry
	applied uint64
}

// run pulls until the stream breaks or ctx ends. worked reports whether the peer has answered.
func (s *session) run(ctx context.Context) (worked bool, err error) {
	s.held = budget.Open(s.shard.o.Memory)
	defer s.held.Close()
	ctx, cancel := s.shard.o.Cluster.bind(ctx)
	defer func() {
		cancel()
		s.running.Wait()
		_ = s.runPosted() // keeps what was fetched; the stream has ended anyway
	}()
	s.wake, s.reported = make(chan struct{}, 1), newPeerSummaries()
	watch := s.conn.watch(s.timing.Silence, func() {
		s.silent.Store(true)
		cancel()
	})
	defer watch.stop()
	s.watch = watch
	number := s.conn.listeners.add(s)
	defer s.conn.listeners.remove(number)
	s.stream, err = peerv1.NewPeerServiceClient(s.conn).Pull(ctx)
	if err != nil {
		return false, fmt.Errorf("pull: %w", err)
	}
	watch.reset() // connecting may have taken most of its time
	first := &peerv1.PullRequest{Hello: s.shard.o.Hello(s.replica.Config().Shard), Cursor: s.cursor, TakesParts: true,
		TakesShort: true, Link: s.conn.number, Stream: number, SendsWatches: true, Fetches: true}
	first.Credit, first.FlowCredits = s.backlog.resume(s.cursor)
	declineCatalog(first)
	s.granted.Store(first.Credit)
	s.shard.summarizer.invalidate() // the peer would send back what an older summary lacks
	if err := s.sendRequest(first); err != nil {
		return false, err
	}
	s.running.Go(func() { s.receive(watch) })
	return s.work(ctx)
}

// declineCatalog keeps a node of the previous release from sending catalog entries. They come through the owned log.
func declineCatalog(first *peerv1.PullRequest) {
	first.RegistryEpoch, first.Registry = math.MaxUint64, math.MaxUint64
}

// sendRequest sends a request with the changes to the summaries.
func (s *session) sendRequest(m *peerv1.PullRequest) error {
	now := time.Now()
	if s.listener.replyDue.Swap(false) {
		m.IdleStreams = s.conn.listeners.idle(s)
	}
	due := m.Hello != nil || len(m.IdleStreams) > 0 || !clock.SameInterval(s.saidAt, now, sayEvery)
	if due || s.reportsPromptly() {
		all, err := s.shard.summarizer.summarize()
		if err != nil {
			return err
		}
		s.teller.short = s.short.Load()
		m.Standings, s.edition = s.teller.changes(now, all.list), all.edition
	}
	if tips := s.replica.State().Tables().Tips; !maps.Equal(tips, s.tips) {
		s.tips, m.Marks = tips, tips.Append(nil)
	}
	m.Elsewhere = s.changedElsewhere(now)
	if !due && len(m.Standings) == 0 && m.Marks == nil && m.Elsewhere == nil {
		return nil
	}
	if due || len(m.Standings) > 0 {
		s.saidAt = now
	}
	if err := sendRequest(s.stream, m); err != nil {
		// What ended the stream is what receiving finds.
		return fmt.Errorf("pull: %w", err)
	}
	return nil
}

// reportsPromptly reports whether the peer holds Advances back until it knows what this shard has: those of a third region.
// Otherwise the summaries go only with the keepalives.
func (s *session) reportsPromptly() bool { return len(s.shard.pullers) > 1 }

// receive reads the peer's messages until the stream ends. It never waits for them to be processed: credit bounds the
// entries, and messages without entries are merged.
func (s *session) receive(watch *watchdog) {
	for {
		m, err := s.next(watch)
		if err == nil {
			err = s.takeSummaries(m)
		}
		if err == nil {
			err = s.charge(m)
		}
		s.queue.Lock()
		if err != nil {
			s.queue.err = err
			s.listener.ended.Store(true)
		} else {
			s.enqueue(queuedMessage{m.Entries, m.Applied})
			s.queue.messages++
		}
		s.queue.Unlock()
		clock.Wake(s.wake)
		if err != nil {
			return
		}
	}
}

// next returns the peer's next message, with the standings that came ahead of it. It passes heartbeats on.
func (s *session) next(watch *watchdog) (*peerv1.PullResponse, error) {
	var standings []*peerv1.Standing
	for len(standings) <= maxGenerations {
		m, err := s.stream.Recv()
		if err != nil {
			return nil, err
		}
		s.conn.markHeard()
		s.shard.o.Links.heard(s.peer.Region)
		if m.Heartbeat != nil {
			if err := s.conn.listeners.take(m.Heartbeat); err != nil {
				return nil, err
			}
			if m.Heartbeat.ReplyRequested {
				s.listener.replyDue.Store(true)
				clock.Wake(s.wake)
			}
			continue
		}
		watch.reset()
		if standings = append(standings, m.Standings...); !m.MoreStandings {
			m.Standings = standings
			return m, nil
		}
	}
	return nil, fmt.Errorf("%w: it sent progress summaries for more than %d job versions. The replication stream is reopened automatically", ErrProtocol, maxGenerations)
}

func (s *session) takeSummaries(m *peerv1.PullResponse) error {
	now := time.Now()
	s.lockUpToDate()
	defer s.mu.Unlock()
	news := len(m.Standings) > 0 || m.Marks != nil
	s.settled = s.settled && !news
	s.hear(now)
	if m.TakesShort {
		s.short.Store(true)
	}
	if err := s.reported.take(m.Standings, m.StandingsIndex); err != nil {
		return err
	}
	if err := s.reported.takeTips(m.Marks, m.MarksIndex, tableHead{table.Actor(m.Actor), m.Floor, m.Swept}); err != nil {
		return err
	}
	if news {
		s.news++
		s.shard.stir()
	}
	if len(s.reported.told) > 0 || m.StandingsIndex > 0 {
		s.in.reported, s.in.connected = s.reported, true
	}
	return nil
}

// charge counts what the peer sent against its credit, and fails if it had none left.
func (s *session) charge(m *peerv1.PullResponse) error {
	cost := costOfAll(m.Entries)
	s.received += uint64(cost)
	s.waiting.Add(cost)
	s.held.Add(int(cost))
	if granted := s.granted.Load(); s.received > granted+maxBatch+router.MaxMessage {
		return fmt.Errorf("%w: it sent %d bytes of entries, exceeding its flow control credit of %d. The replication stream is reopened automatically", ErrProtocol, s.received, granted)
	}
	s.queue.Lock()
	defer s.queue.Unlock()
	if len(s.queue.items) > maxQueue {
		return fmt.Errorf("%w: %d messages wait", ErrProtocol, len(s.queue.items))
	}
	return nil
}

func costOfAll(entries []*peerv1.Entry) (cost int64) {
	for _, e := range entries {
		cost += costOf(e)
	}
	return cost
}

// enqueue appends an item, or merges it into the last one, so that everything queued is proposed together in one commit.
// The caller holds the queue's lock.
func (s *session) enqueue(x queuedMessage) {
	s.queue.applied = max(s.queue.applied, x.applied)
	if n := len(s.queue.items); n > 0 {
		last := &s.queue.items[n-1]
		last.entries, last.applied = append(last.entries, x.entries...), s.queue.applied
		return
	}
	s.queue.items = append(s.queue.items, x)
}

// dequeue returns the queued items or, once there are none, the error that ended the stream.
func (s *session) dequeue() ([]queuedMessage, error) {
	s.queue.Lock()
	defer s.queue.Unlock()
	items := s.queue.items
	s.queue.items = nil
	if len(items) > 0 {
		return items, nil
	}
	return nil, s.queue.err
}

// work processes incoming messages, and reports the shard's points to the peer.
func (s *session) work(ctx context.Context) (worked bool, err error) {
	timer := time.NewTimer(clock.Next(s.timing.Summaries))
	defer timer.Stop()
	var changed <-chan struct{} // set while ticks have nothing to do
	woken := false
	for {
		items, err := s.dequeue()
		if err != nil {
			if s.silent.Load() {
				err = errSilent
			}
			return worked, err
		}
		if changed != nil && (len(items) > 0 || woken || clock.Closed(changed)) {
			changed = nil
			s.listener.idle.Store(false)
			timer.Reset(clock.Next(s.timing.Summaries))
		}
		woken = false
		for _, x := range items {
			worked = true
			cost := costOfAll(x.entries)
			if err := s.take(ctx, x); err != nil {
				return true, err
			}
			s.held.Add(-int(cost))
		}
		if err := s.sendWatches(); err != nil {
			return worked, s.ended(err)
		}
		if err := s.catchUp(ctx); err != nil {
			return worked, err
		}
		if err := s.sendCredit(); err != nil {
			return worked, s.ended(err)
		}
		if len(items) > 0 {
			select {
			case <-timer.C: // however much comes
				if changed, err = s.tick(ctx, timer); err != nil {
					return worked, err
				}
			default:
			}
			continue
		}
		select {
		case <-s.wake:
			woken = true
		case <-s.watches.wake:
		case <-changed:
		case <-timer.C:
			if changed, err = s.tick(ctx, timer); err != nil {
				return worked, err
			}
		case <-ctx.Done():
			if s.silent.Load() {
				return worked, errSilent
			}
			return worked, context.Cause(ctx)
		}
	}
}

// sendCredit gives credit back once a flow has enough of it, or the stream has.
func (s *session) sendCredit() error {
	b := &s.backlog
	if b.credit < Window/4 && len(b.flowCredits) == 0 {
		return nil
	}
	m := &peerv1.PullRequest{Credit: b.credit, FlowCredits: b.flowCredits}
	s.granted.Add(b.credit)
	b.credit, b.flowCredits = 0, nil
	return s.stream.Send(m)
}

// tick reports the shard's points to the peer, and compares them with the peer's. If that leaves nothing to do, the session is idle,
// and tick returns a channel that is closed when the shard changes. An idle session needs no keepalives of its own while heartbeats list it.
// Otherwise it is woken, by the peer's messages or because the peer is late.
func (s *session) tick(ctx context.Context, again *time.Timer) (changed <-chan struct{}, err error) {
	s.listener.idle.Store(false)
	changed = s.replica.Changed()
	if err := s.sendRequest(&peerv1.PullRequest{}); err != nil {
		return nil, s.ended(err)
	}
	now := time.Now()
	s.chooseFlows(now)
	if err := s.comparePoints(ctx); err != nil {
		return nil, err
	}
	s.publish(now)
	reported := s.shard.summarizer.current(s.edition)
	if !s.even || len(s.backlog.flows) > 0 || s.tables.early > 0 || s.reportsPromptly() && !reported {
		again.Reset(clock.Next(s.timing.Summaries))
		return nil, nil
	}
	if !reported {
		again.Reset(clock.Next(sayEvery))
	}
	s.listener.idle.Store(true)
	return changed, nil
}

// ended returns what ended the stream where that is known, else err.
func (s *session) ended(err error) error {
	s.queue.Lock()
	defer s.queue.Unlock()
	if s.queue.err != nil {
		return s.queue.err
	}
	return err
}

// take works on one message.
func (s *session) take(ctx context.Context, x queuedMessage) error {
	if !s.begun && x.applied < s.cursor { // the peer has forgotten the rest of its log, so its indexes have changed their meaning
		for _, f := range s.backlog.flows {
			s.backlog.drop(f, func(pending) bool { return true })
		}
		s.cursor = 0
	}
	if !s.begun {
		s.begun, s.begunAt = true, time.Now()
	}
	for rest := x.entries; len(rest) > 0; {
		n, err := s.takeEntries(ctx, rest)
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	s.cursor = max(s.cursor, x.applied)
	return nil
}
