package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// Replica is what a Shard needs of a shard's replica on this node; *replica.Replica is one.
type Replica interface {
	Config() *shard.Config
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
	Submit(ctx context.Context, c shard.Command, raw []byte) (wait func(context.Context) (shard.Result, error))
	Linearizable(ctx context.Context) error
	// CheckLeadership begins a check that this node still leads at a term. False proves nothing: Linearizable may still succeed.
	CheckLeadership(term uint64) (passed func(context.Context) bool)
	Status() group.Status
	Term() uint64
	Leader() group.Member
	StepDown()
}

// Regions is what a Shard needs of the other regions; *Exchange is it.
type Regions interface {
	// Send queues a message, with the payload of its entries, for a region's leader of the shard. It does not wait.
	Send(to crdt.RegionID, id keyspace.ShardID, m election.Message, entries [][]byte)
	// Join asks the other regions, one of which may own the shard, to admit this one as a new member in place of the named
	// one. It returns the new member's number, and the first of the given entries that the owner is known to hold for good.
	Join(ctx context.Context, id keyspace.ShardID, instead election.MemberID, held []election.EntryID) (Admission, error)
	// State fetches the state of the shard's owned tables at an entry id from a region, chunk by chunk, each with the digest of
	// the whole.
	State(ctx context.Context, id keyspace.ShardID, from crdt.RegionID, at election.EntryID, take func(digest ownedtable.Digest, rows []byte) error) error
}

// Rows sends a shard's rows to sinks; *emission.Emission is one.
type Rows interface {
	// Hold stops sending under the current epoch until release is called, which is needed even after an error; rows may
	// then still be in flight.
	Hold(ctx context.Context) (release func(), err error)
}

// Options says what a Shard works on.
type Options struct {
	Replica Replica
	// Incarnation is this region's member number as configured.
	Incarnation election.MemberID
	Settings    election.Settings
	// Tick is how often a leader asks for leases and looks what is due.
	Tick  time.Duration
	Clock Clock
	Slack *overload.Slack // delays a takeover; nil for none
	// Down reports whether the other regions agree that one is down, which hastens its takeover. It may be nil.
	Down    func(crdt.RegionID) bool
	Renewer *Renewer
	Regions Regions
	Rows    Rows // nil: the region sends none
	// Wall is the time by which rows expire and sessions end; SessionLife is how long these live. Without Wall nothing is ever
	// removed.
	Wall        *WallClock
	SessionLife time.Duration
	// Alone is set when the operator says that no other region is left. It fails if one answers anyway; otherwise a region
	// that was restored owns the shard at once.
	Alone func(ctx context.Context) error
	// Tail bounds the payload, in bytes, of the entries that are not confirmed: past it writes wait their turn. It bounds what a
	// takeover may cost, and what rolling it back takes. Default: 64 MiB
	Tail   uint64
	Logger hclog.Logger // default: none
}

// Errors of reads and writes.
var (
	// ErrNoLease says that the owner has no lease at present, so its state may be stale.
	ErrNoLease = errors.New("the shard's owner region has no lease, because too few other regions confirm its ownership. The request is rejected, since the region's data may be stale. Check the connections between the regions, and try again")
	// ErrRemoved says that the region was removed from the deployment: it has no part in the owned log any more.
	ErrRemoved = errors.New("this region was removed from the deployment for good: it no longer owns shards, accepts data or writes to sinks; " +
		"to see the writes that only it has, run watershed conflicts list (docs/operations/regions.md)")
	// ErrClock says that the node's clock is not trusted.
	ErrClock = errors.New("this node's clock is considered unreliable, so the node can't serve reads that rely on a lease: check the host's clock")
	// ErrNothingLost says that a force was requested although all members are responding.
	ErrNothingLost = errors.New("all regions have responded recently, so there is nothing to force. If a region has just been lost, try again in a few seconds. For a planned failover, use watershed owner flip")
)

// NotOwnerError says that another region owns the shard, and which one as far as this one knows.
type NotOwnerError struct {
	Shard keyspace.ShardID
	Owner crdt.RegionID // "" where none is known
	Epoch election.Epoch
}

// Error names the owner.
func (e *NotOwnerError) Error() string {
	if e.Owner == "" {
		return fmt.Sprintf("shard %d: this region does not own it, and no owner is known", e.Shard)
	}
	return fmt.Sprintf("shard %d: region %s owns it, with epoch %v", e.Shard, e.Owner, e.Epoch)
}

// Shard is the owned log of one shard on this node. It is usable while the node leads the shard. It is safe for concurrent
// use.
type Shard struct {
	o        Options
	id       keyspace.ShardID
	logger   hclog.Logger
	stats    stats
	said     sync.Once   // that the region was removed
	sure     atomic.Bool // since this node was started, election.Anew has run its course
	refusals int         // of requests in a row to be taken in again; only Run uses it

	mu    sync.Mutex
	now   *leading     // nil while this node does not lead
	begun clock.Signal // when now is set, and when this node does not lead any more
	wake  chan struct{}

	handedOn atomic.Int64 // when the node last gave up the leadership for its clock
}

// New returns a Shard. Run drives it.
func New(o Options) *Shard {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	o.Tail = cmp.Or(o.Tail, defaultTail)
	id := o.Replica.Config().Shard
	return &Shard{o: o, id: id, logger: o.Logger.With("shard", id), wake: make(chan struct{}, 1)}
}

const (
	// retry is how long a leader waits after a step that could not be logged, and between tries to be taken in.
	retry = 100 * time.Millisecond
	// joinTries is how often a region that is being admitted asks again.
	joinTries = 20
	// A region warns after warnAfter refusals to take it in, and again after each warnEvery more.
	warnAfter, warnEvery = 8, 100
	// handOnEvery is how often a node with a clock that is not trusted gives up one shard's leadership at most.
	handOnEvery = 3 * time.Second
	// removedRest is the pause between checks of whether the region is still removed.
	removedRest = time.Second
)

// Run drives the shard while this node leads it: until ctx ends. The replica must hold what its predecessors acknowledged.
func (s *Shard) Run(ctx context.Context) {
	defer s.begin(nil)
	for attempt := uint64(0); ctx.Err() == nil; attempt++ {
		err := s.leadOnce(ctx, attempt)
		if ctx.Err() != nil {
			return
		}
		s.logger.Debug("begins anew", "error", err)
		clock.Sleep(ctx, retry)
	}
}

// handOn gives the leadership to another node, whose clock may be better. If all clocks were set at once it comes straight back, and
// without a pause the shard would have no leader for long enough to do any work.
func (s *Shard) handOn() {
	now := s.o.Clock.Now()
	if last := time.Duration(s.handedOn.Load()); last != 0 && now-last < handOnEvery {
		return
	}
	s.handedOn.Store(int64(now))
	s.stats.distrusted.Add(1)
	s.logger.Warn("the clock is not trusted: leadership is handed on, and the shard has no part in leases", "error", ErrClock)
	s.o.Replica.StepDown()
}

// leadOnce leads, starting from the current record, until a step can't be logged.
func (s *Shard) leadOnce(ctx context.Context, attempt uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !s.o.Clock.Trusted() {
		s.handOn()
		return errors.Join(ErrClock, ctx.Err())
	}
	term := s.o.Replica.Term()
	if err := s.o.Replica.Linearizable(ctx); err != nil {
		return err
	}
	if s.o.Replica.State().Removed() {
		if s.id == 0 {
			s.said.Do(func() { s.logger.Error(ErrRemoved.Error()) })
		}
		clock.Sleep(ctx, removedRest)
		return errors.Join(ErrRemoved, ctx.Err())
	}
	own := s.o.Replica.State().Ownership()
	if own.Incarnation != s.o.Incarnation {
		return s.rejoin(ctx, own, s.alone(ctx, own))
	}
	l := s.lead(ctx, own, term<<16|attempt&(1<<16-1))
	defer func() {
		s.mu.Lock()
		s.now = nil
		s.mu.Unlock()
		cancel()
		l.end()
	}()
	if !s.sure.Load() && len(s.o.Replica.State().Members(s.o.Replica.Config())) > 1 { // else no other region can hold what was forgotten
		if err := l.step(ctx, election.Anew{Leap: epochsToSkip()}, l.last, nil); err != nil {
			return err
		}
	}
	s.sure.Store(!l.state.Unsure())
	s.begin(l)
	return l.run(ctx)
}

// epochsToSkip draws how many epochs to skip.
func epochsToSkip() uint64 { return 1 + rand.Uint64N(election.MaxLeap) }

// begin wakes the writes that wait for a leading to begin. They continue with l, or go elsewhere if l is nil.
func (s *Shard) begin(l *leading) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = l
	s.begun.Send()
}

// beginWithin is how long a write waits for a node that leads the shard's group but not yet its owned log, because it is
// still learning what earlier leaders acknowledged. A refused client would retry only after a pause.
const beginWithin = 200 * time.Millisecond

// awaitLeading is current, but gives a node that has just begun to lead the shard's group a moment to lead the owned log too.
func (s *Shard) awaitLeading(ctx context.Context) *leading {
	var late <-chan time.Time
	for {
		s.mu.Lock()
		l, begun := s.now, s.begun.Next()
		s.mu.Unlock()
		if l != nil || !s.o.Replica.Status().Leads() {
			return l
		}
		if late == nil {
			late = time.After(beginWithin)
		}
		select {
		case <-begun:
		case <-late:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// current returns this node's leading state, or nil if it does not lead.
func (s *Shard) current() *leading {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Leads reports whether this node leads the shard, and drives it.
func (s *Shard) Leads() bool { return s.current() != nil }

// Now returns the time to stamp a client's operation with, and to check rows' expiry against.
func (s *Shard) Now() time.Time { return s.o.Wall.Settled() }

// Offer queues a message from another region's member, with the payload of its entries. It returns false if this node does
// not lead the shard. If the queue is full it drops the message, which members tolerate.
func (s *Shard) Offer(from crdt.RegionID, m election.Message, entries [][]byte) bool {
	return s.offerAt(s.o.Clock.Now(), from, &m, entries)
}

// offerAt is Offer for a message that had arrived by a time of Options.Clock.
func (s *Shard) offerAt(now time.Duration, from crdt.RegionID, m *election.Message, entries [][]byte) bool {
	l := s.current()
	if l == nil {
		return false
	}
	if !l.takeRenewal(from, m, now) {
		l.offer(incoming{from, *m, entries})
	}
	return true
}

// notLeader is the error of a call that only the shard's leader can answer.
func (s *Shard) notLeader() error {
	if s.o.Replica.State().Removed() {
		return fmt.Errorf("shard %d: %w", s.id, ErrRemoved)
	}
	return fmt.Errorf("shard %d: %w", s.id, &group.NotLeaderError{Leader: s.o.Replica.Leader()})
}

// alone reports whether no other region is left to admit this restored one.
func (s *Shard) alone(ctx context.Context, own ownedlog.State) bool {
	if len(s.o.Replica.State().Members(s.o.Replica.Config())) == 1 {
		return true
	}
	if s.o.Alone == nil || own.Incarnation == 0 { // a region that was never a member has nothing to continue from
		return false
	}
	err := s.o.Alone(ctx)
	if err != nil {
		s.logger.Debug("the region does not go on alone", "error", err)
		return false
	}
	s.logger.Warn("the operator says that no other region is left: this one owns the shard", "member", s.o.Incarnation)
	return true
}

// rejoin joins again as a new member, after the region was restored, left out by force, or lost its state.
func (s *Shard) rejoin(ctx context.Context, own ownedlog.State, alone bool) error {
	c := &ownedlog.Rejoin{Revision: own.Revision, As: s.o.Incarnation, Incarnation: s.o.Incarnation, Alone: alone}
	var admitted Admission
	if !alone {
		instead := own.Record.Self
		if own.Incarnation == 0 { // it never was one
			instead = 0
		}
		held := own.Record.Ends()
		answer, err := s.o.Regions.Join(ctx, s.id, instead, held)
		for tries := 0; tries < joinTries && status.Code(err) == codes.Aborted; tries++ { // its number is being recorded
			if clock.Sleep(ctx, retry/2) {
				answer, err = s.o.Regions.Join(ctx, s.id, instead, held)
			}
		}
		if err != nil {
			s.refusals++
			if s.refusals%warnEvery == warnAfter {
				s.logger.Warn("the region is not taken in again: if no region serves the shard, run `owner force` in the one that owned it last", "error", err)
			}
			clock.Sleep(ctx, 5*retry)
			return errors.Join(fmt.Errorf("shard %d: this region could not rejoin the owner election: %w", s.id, err), ctx.Err())
		}
		c.As, admitted, s.refusals = answer.As, answer, 0
	}
	res, err := s.o.Replica.Submit(ctx, c, shard.Encode(c))(ctx)
	if err != nil {
		return err
	}
	s.logger.Info("this region is a new member of the shard's owners", "member", c.As, "was", own.Record.Self, "outcome", res.Code)
	// With the owner's epoch the region can send its own rows, even if it is cut off before the owner's first message.
	if admitted.Stands > 0 && res.Code == shard.Applied {
		affirm := &ownedlog.Change{Revision: own.Revision + 1, Command: own.Record.Affirm(admitted.Stands, admitted.Epoch)}
		if _, err := s.o.Replica.Submit(ctx, affirm, shard.Encode(affirm))(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("this region can't vote on the shard's owner yet: it is rejoining as voter %d. No action is needed, since this is retried automatically. Result of storing the voter id: %v %s", c.As, res.Code, res.Reason)
}
