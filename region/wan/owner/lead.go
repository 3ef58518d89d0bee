package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// Bounds of what waits for a leader.
const (
	maxInbox = 1 << 12 // messages of other regions
	// maxInboxBytes bounds the payload among them: an owner keeps sending while this region's disk stalls.
	maxInboxBytes = 2 * ownedlog.MaxBytes
	maxProofs     = 1 << 12 // messages that wait for a proof of leadership
	// stepWithin bounds how long a step may take to be logged.
	stepWithin = 10 * time.Second
)

// incoming is a message of another region.
type incoming struct {
	from    crdt.RegionID
	message election.Message
	entries [][]byte
}

// outgoing is a message without entries, and the region that it is for.
type outgoing struct {
	to      crdt.RegionID
	message election.Message
}

// handover is the latest handover under a leadership.
type handover struct {
	epoch election.Epoch   // that was given up
	first election.EntryID // what the new owner begins with, if it is the one that it was given to
	till  time.Duration    // until when writes wait for it
}

// leading is the shard's owned log under one leadership of this node. Fields without a named lock belong to the driving
// goroutine.
type leading struct {
	*Shard
	ctx        context.Context
	term       uint64
	last       time.Duration // of the clock; never goes back
	hurried    int           // extra ticks since the epoch began; see untilTick
	state      election.State
	revision   uint64
	origins    map[election.MemberID]crdt.RegionID // of members that are in no configuration
	heard      map[election.MemberID]time.Duration
	stood      map[crdt.RegionID]joinRecord
	aheadAt    time.Time   // when it was said last that the wall clock is ahead; of sweeps
	emptyAt    uint64      // 1 + a revision at which there were neither rows nor sessions; of sweeps
	fetching   atomic.Bool // a state is being brought
	removed    bool        // told that it is no member any more
	began      time.Duration
	waiting    []*write
	announceAt election.Position // of a change of the catalog whose confirmation the other regions have yet to be told; else 0
	tail       tail
	weighed    time.Duration // when the log is weighed next
	weighedFor uint64        // 1 + the revision at which it was weighed last
	flipping   *adminRequest
	given      handover
	asked      []election.Message // at the last tick, if it did nothing else
	renewals   []renewal          // since the last step that did anything else
	stirred    bool               // such a step was taken since the last tick began

	rest    rest
	logged  chan struct{}                  // has a value after commands were applied; for sweeps
	shown   atomic.Pointer[election.State] // the state whose commands are all applied; see latest
	lacking atomic.Pointer[[]crdt.RegionID]
	prover  sync.WaitGroup // what goes on beside the driving goroutine

	in struct {
		sync.Mutex
		ended    bool
		inbox    []incoming
		size     int // of the payload in inbox
		requests []*adminRequest
		writes   []*write
		bytes    int
		proofs   []outgoing
	}
	proofs chan struct{} // has a value while proofs wait
}

// lead returns the initial state of a node that has just become the shard's leader.
func (s *Shard) lead(ctx context.Context, own ownedlog.State, led uint64) *leading {
	l := &leading{
		Shard: s, ctx: ctx, term: led >> 16, last: s.o.Clock.Now(), revision: own.Revision,
		origins: map[election.MemberID]crdt.RegionID{}, heard: map[election.MemberID]time.Duration{},
		stood: map[crdt.RegionID]joinRecord{}, proofs: make(chan struct{}, 1), logged: make(chan struct{}, 1),
	}
	l.began = l.last
	l.state = election.Lead(own.Record, s.o.Settings, led, l.last)
	if sizes, err := s.Sizes(); err == nil { // else it counts from here
		l.tail.add(own.Record.Last, sizes.Waiting)
	}
	l.publish()
	l.prover.Go(l.prove)
	if s.o.Wall != nil {
		l.prover.Go(l.sweeps)
	}
	return l
}

func (l *leading) publish() {
	state := l.state
	l.shown.Store(&state)
}

// end fails everything that is queued.
func (l *leading) end() {
	l.in.Lock()
	l.in.ended = true
	requests, writes := l.in.requests, l.in.writes
	l.in.requests, l.in.writes, l.in.inbox = nil, nil, nil
	l.in.Unlock()
	if l.flipping != nil {
		requests = append(requests, l.flipping)
	}
	for _, o := range requests {
		o.finish(election.Note{}, l.notLeader())
	}
	for _, w := range writes {
		w.finish(nil, l.notLeader())
	}
	for _, w := range l.waiting {
		w.finish(nil, errInDoubt)
	}
	l.prover.Wait()
}

func (l *leading) signal() {
	clock.Wake(l.wake)
}

func (l *leading) offer(x incoming) {
	l.in.Lock()
	defer l.in.Unlock()
	size := sizeOf(x.entries)
	if l.in.ended || len(l.in.inbox) >= maxInbox || size > 0 && l.in.size+size > maxInboxBytes {
		l.stats.dropped.Add(1)
		return
	}
	l.in.size += size
	l.in.inbox = append(l.in.inbox, x)
	l.signal()
}

// run steps until ctx ends or a step can't be logged.
func (l *leading) run(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
			next, err := l.tick(ctx)
			if err != nil {
				return err
			}
			timer.Reset(next)
		case <-l.wake:
		}
		if l.isOutdated() {
			return errors.New("a command of an earlier attempt was applied late")
		}
		if err := l.work(ctx); err != nil {
			return err
		}
		if l.announceAt > 0 && l.state.Confirmed() >= l.announceAt { // they act only then, and a tick tells them
			l.announceAt = 0
			timer.Reset(0)
		}
		if l.o.Replica.State().Removed() {
			return ErrRemoved
		}
		if l.removed {
			return l.rejoin(ctx, l.o.Replica.State().Ownership(), false)
		}
	}
}

// isOutdated reports whether the replica has a command that the state lacks: one that was given up while the disk stalled.
func (l *leading) isOutdated() bool {
	return l.o.Replica.State().Ownership().Revision != l.revision
}

// tick takes a tick's step, and rests afterwards if it may. It returns the time to the next tick.
func (l *leading) tick(ctx context.Context) (time.Duration, error) {
	if !l.o.Clock.Trusted() {
		if err := l.step(ctx, election.Distrust{}, l.o.Clock.Now(), nil); err != nil {
			return 0, err
		}
		return 0, ErrClock
	}
	// All shards tick at the same instants, so that their lease requests share a stamp and travel in one message.
	now := l.o.Clock.Now()
	stamp := now - now%l.o.Tick
	l.boundLog(now)
	l.checkTakeover(now)
	l.stirred = false
	e := election.Tick{Slack: l.o.Slack.Get(), OwnerDown: l.ownerIsDown(now)}
	if e.OwnerDown { // it asks for no lease
		stamp = now
	}
	if err := l.step(ctx, e, stamp, nil); err != nil {
		return 0, err
	}
	if early := l.state.EarlyClaim() - now; e.OwnerDown && early > 0 {
		return min(early, l.untilTick(now)), nil
	}
	if !l.mayRest(now) {
		return l.untilTick(now), nil
	}
	ticked := l.sleep(ctx, stamp)
	return ticked + l.o.Tick - l.o.Clock.Now(), ctx.Err()
}

// ownerIsDown reports whether another region owns the shard, has stopped renewing its lease, and is found down.
func (l *leading) ownerIsDown(now time.Duration) bool {
	owner, epoch := l.state.Owner()
	overdue := epoch > 0 && l.state.Phase() == election.Following && now-l.heard[owner] >= l.patience()
	return overdue && l.o.Down != nil && l.o.Down(l.regionOf(owner))
}

// work processes the queues: messages, then operators' requests, then writes.
func (l *leading) work(ctx context.Context) error {
	l.in.Lock()
	inbox, requests := l.in.inbox, l.in.requests
	l.in.inbox, l.in.requests, l.in.size = nil, nil, 0
	l.in.Unlock()
	for _, x := range inbox {
		if err := l.receive(ctx, x); err != nil {
			return err
		}
	}
	for _, o := range requests {
		if err := l.execute(ctx, o); err != nil {
			return err
		}
	}
	if l.flipping != nil || l.inHandover() || l.state.Checking() {
		return nil
	}
	return l.propose(ctx)
}

// inHandover reports whether the shard was just handed over and its new owner was not heard of yet. Writes wait until they can be told
// where to go.
func (l *leading) inHandover() bool {
	r := &l.state.Record
	return l.state.Phase() != election.Owning && r.LastID().Epoch < r.Promised && l.o.Clock.Now() < l.given.till
}

// receive takes a message of another member.
func (l *leading) receive(ctx context.Context, x incoming) error {
	m := x.message
	if member, ok := l.state.Record.Config().Find(m.From); ok && member.Region != string(x.from) {
		l.stats.dropped.Add(1)
		return nil
	} else if !ok {
		l.origins[m.From] = x.from
	}
	if m.Kind == election.Entries && !l.witness() && uint64(len(x.entries)) != ownedlog.Payloads(m.Write) {
		l.stats.dropped.Add(1) // never hold positions without their entries
		return nil
	}
	now := l.o.Clock.Now()
	l.heard[m.From] = now
	if m.Kind == election.StateAt {
		if ok, err := l.held(x); !ok {
			return err
		}
	}
	return l.step(ctx, election.Receive{Message: m}, now, x.entries)
}

// witness reports whether this region holds only control entries.
func (l *leading) witness() bool {
	m, _ := l.state.Record.Config().Find(l.state.Record.Self)
	return m.Role == election.Witness || l.o.Replica.Config().Witness
}

// step takes one complete step: when it returns, the step's commands are applied and its messages sent. After an error the
// state is unusable.
func (l *leading) step(ctx context.Context, e election.Event, now time.Duration, entries [][]byte) error {
	_, _, err := l.stepFor(ctx, e, now, entries)
	return err
}

func (l *leading) stepFor(ctx context.Context, e election.Event, now time.Duration, entries [][]byte) (election.Effects, []shard.Result, error) {
	l.last = max(l.last, now)
	next, out := l.state.Step(e, l.last)
	results, err := l.log(ctx, out.Commands, entries)
	if err != nil {
		return out, nil, err
	}
	if l.state.Unsure() && !next.Unsure() {
		l.sure.Store(true)
	}
	l.state = next
	l.publish()
	l.noteStep(e, out)
	if len(out.Commands) > 0 {
		clock.Wake(l.logged)
	}
	for _, m := range out.Messages {
		l.send(m)
	}
	l.deferUntilConfirmed(out.Proved)
	for _, n := range out.Notes {
		l.note(n)
	}
	l.flipped(out.Notes)
	l.acknowledge()
	return out, results, nil
}

// log proposes a step's commands to the group, in order, and waits for them.
func (l *leading) log(ctx context.Context, commands []election.Command, entries [][]byte) ([]shard.Result, error) {
	if len(commands) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepWithin)
	defer cancel()
	waits := make([]func(context.Context) (shard.Result, error), len(commands))
	for i, c := range commands {
		own := &ownedlog.Change{Revision: l.revision, Command: c}
		if c.Kind == election.Append && ownedlog.Payloads(c.Write) == uint64(len(entries)) {
			own.Entries = entries
		}
		waits[i] = l.o.Replica.Submit(ctx, own, shard.Encode(own))
		l.revision++
	}
	l.stats.logged.Add(uint64(len(commands)))
	results := make([]shard.Result, len(commands))
	var errs []error
	for i, wait := range waits {
		res, err := wait(ctx)
		if err == nil && res.Code != shard.Applied {
			err = fmt.Errorf("%v is %v: %s", commands[i], res.Code, res.Reason)
		}
		results[i] = res
		errs = append(errs, err)
	}
	return results, errors.Join(errs...)
}

// untilTick returns the time to the next tick. A new owner's rows wait until its epoch is confirmed. After a takeover that takes
// several ticks, each with a round trip, so for a while they come sooner.
func (l *leading) untilTick(now time.Duration) time.Duration {
	const parts, most = 10, 50
	next := l.o.Tick - now%l.o.Tick
	if l.state.Phase() != election.Owning || l.o.Replica.State().EpochConfirmed() {
		l.hurried = 0
	} else if l.hurried < most {
		l.hurried++
		next = min(next, l.o.Tick/parts)
	}
	return next
}

// send sends a message to its member's region.
func (l *leading) send(m election.Message) {
	to := l.regionOf(m.To)
	if to == "" {
		return // it will speak first
	}
	if m.Kind == election.Ask { // counted from a little earlier, so that those of shards that ticked late go in one message too
		m.Stamp -= m.Stamp % l.o.Tick
	}
	member, _ := l.state.Record.Config().Find(m.To)
	if m.Kind != election.Entries || member.Role == election.Witness || ownedlog.Payloads(m.Write) == 0 {
		l.o.Regions.Send(to, l.id, m, nil)
		return
	}
	if err := l.readOwned(func(_ *shard.Snapshot, r *ownedtable.Reader) error { return l.sendEntries(to, m, r) }); err != nil {
		l.logger.Warn("entries for another region can't be read", "region", to, "error", err)
	}
}

// regionOf returns the region of a member, "" where it isn't known.
func (l *leading) regionOf(id election.MemberID) crdt.RegionID {
	for _, c := range slices.Backward(l.state.Record.Control) {
		if m, ok := c.Config.Find(id); ok {
			return crdt.RegionID(m.Region)
		}
	}
	return l.origins[id]
}

// deferUntilConfirmed keeps messages until this node has proved that it still leads.
func (l *leading) deferUntilConfirmed(list []election.Message) {
	for _, m := range list { // none of them has entries
		if to := l.regionOf(m.To); to != "" {
			l.awaitProof(outgoing{to, m})
		}
	}
}

// awaitProof queues a message for prove. Any goroutine may call it.
func (l *leading) awaitProof(x outgoing) {
	l.in.Lock()
	defer l.in.Unlock()
	if len(l.in.proofs) >= maxProofs {
		l.stats.dropped.Add(1)
		return
	}
	l.in.proofs = append(l.in.proofs, x)
	clock.Wake(l.proofs)
}

// prove sends the messages that wait for proof of leadership, with one proof for all of them.
func (l *leading) prove() {
	for clock.Await(l.ctx, l.proofs) == nil {
		l.in.Lock()
		list := l.in.proofs
		l.in.proofs = nil
		l.in.Unlock()
		if err := l.o.Replica.Linearizable(l.ctx); err != nil || l.ctx.Err() != nil || l.o.Replica.Term() != l.term {
			continue
		}
		for _, x := range list {
			l.o.Regions.Send(x.to, l.id, x.message, nil)
		}
	}
}

// note reports what happened in a step.
func (l *leading) note(n election.Note) {
	l.stats.note(n.Kind)
	switch n.Kind {
	case election.NoteBegan, election.NoteEnded, election.NoteHandedOver, election.NoteFlipDone, election.NoteFlipBack,
		election.NoteConfig, election.NoteRemoved:
		l.logger.Info("ownership", "what", n.Kind, "epoch", n.Epoch, "at", n.EntryID, "member", n.Member, "config", l.state.Record.Config())
	default:
		l.logger.Warn("ownership", "what", n.Kind, "epoch", n.Epoch, "at", n.EntryID, "member", n.Member)
	}
	switch n.Kind {
	case election.NoteRemoved:
		l.removed = true
	case election.NoteHandedOver:
		first := election.EntryID{Epoch: l.state.Record.Promised, Position: n.EntryID.Position + 1}
		l.given = handover{n.Epoch, first, l.last + l.o.Settings.ClaimAfter}
	case election.NoteBegan: // what another owner has cut off meanwhile is not confirmed any more, but gone
		l.tail = tail{}
		if sizes, err := l.Sizes(); err == nil {
			l.tail.add(n.EntryID.Position, sizes.Waiting)
		}
	}
}

// flipped finishes a planned flip that a step has completed or reverted.
func (l *leading) flipped(notes []election.Note) {
	if l.flipping == nil {
		return
	}
	over := election.Note{}
	for _, n := range notes {
		switch n.Kind {
		case election.NoteHandedOver:
			l.flipping.finish(n, nil)
			l.flipping = nil
			return
		case election.NoteFlipBack, election.NoteEnded:
			over = n
		}
	}
	if over.Kind != 0 {
		l.flipping.finish(over, fmt.Errorf("shard %d: %w", l.id, ErrFlipBack))
		l.flipping = nil
	}
}
