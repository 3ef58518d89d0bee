package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

const (
	maxWrites     = 1 << 12 // that wait for the next step
	maxWriteBytes = ownedlog.MaxBytes
	busyWait      = 50 * time.Millisecond
)

// errInDoubt means that a write may survive or be rolled back by another owner. Only a retry can tell.
var errInDoubt = fmt.Errorf("%w: the region lost ownership of the shard before the write was confirmed. The next owner may keep the write or roll it back: read the key to find out which", group.ErrIndefinite)

// write is a client's entry.
type write struct {
	entry   []byte
	quorum  bool
	catalog bool // see WriteCatalog

	at     election.Position
	epoch  election.Epoch
	result []byte
	done   sync.Once
	ended  chan struct{}
	out    []byte
	err    error
}

func (w *write) finish(result []byte, err error) {
	w.done.Do(func() {
		w.out, w.err = result, err
		close(w.ended)
	})
}

// Write appends an entry to the owned log and returns its result. It returns once the region's group holds the entry and
// the owner has a lease or, with quorum, once enough regions hold it. It fails with *NotOwnerError if another region owns
// the shard, and waits during a flip. After group.ErrIndefinite the entry may or may not take effect. The caller must not
// change the entry afterwards.
func (s *Shard) Write(ctx context.Context, entry []byte, quorum bool) ([]byte, error) {
	return s.write(ctx, &write{entry: entry, quorum: quorum})
}

func (s *Shard) write(ctx context.Context, w *write) ([]byte, error) {
	if len(w.entry) > ownedtable.MaxEntry {
		return nil, fmt.Errorf("%w: the write has %d bytes, and the limit is %d. Write a smaller value", group.ErrTooLarge, len(w.entry), ownedtable.MaxEntry)
	}
	l := s.awaitLeading(ctx)
	if l == nil {
		return nil, s.notLeader()
	}
	w.ended = make(chan struct{})
	if err := l.add(w); err != nil {
		return nil, err
	}
	select {
	case <-w.ended:
		return w.out, w.err
	case <-ctx.Done():
		switch {
		case !l.withdraw(w):
			return nil, fmt.Errorf("%w: %w", group.ErrIndefinite, context.Cause(ctx))
		case l.shown.Load().Checking():
			return nil, fmt.Errorf("%w: %w", s.errUnconfirmed(), context.Cause(ctx))
		}
		return nil, fmt.Errorf("%w: %w", group.ErrUnavailable, context.Cause(ctx))
	}
}

func (l *leading) add(w *write) error {
	l.in.Lock()
	defer l.in.Unlock()
	switch {
	case l.in.ended:
		return l.notLeader()
	case len(l.in.writes) >= maxWrites || l.in.bytes+len(w.entry) > 2*maxWriteBytes:
		return &limit.Exhausted{What: fmt.Sprintf("shard %d: too many writes wait for their turn", l.id), Wait: busyWait}
	}
	l.in.writes, l.in.bytes = append(l.in.writes, w), l.in.bytes+len(w.entry)
	l.signal()
	return nil
}

// withdraw removes a queued write. It returns false if the write is already in flight.
func (l *leading) withdraw(w *write) bool {
	l.in.Lock()
	defer l.in.Unlock()
	for i, x := range l.in.writes {
		if x == w {
			l.in.writes = append(l.in.writes[:i:i], l.in.writes[i+1:]...)
			l.in.bytes -= len(w.entry)
			return true
		}
	}
	return false
}

// hasWrites reports whether writes are queued.
func (l *leading) hasWrites() bool {
	l.in.Lock()
	defer l.in.Unlock()
	return len(l.in.writes) > 0
}

// takeWrites dequeues as many writes as fit in one command.
func (l *leading) takeWrites() (list []*write, entries [][]byte) {
	l.in.Lock()
	defer l.in.Unlock()
	size := 0
	for len(list) < len(l.in.writes) {
		w := l.in.writes[len(list)]
		if size += len(w.entry); size > maxWriteBytes && len(list) > 0 {
			break
		}
		list, entries = append(list, w), append(entries, w.entry)
		l.in.bytes -= len(w.entry)
	}
	l.in.writes = l.in.writes[len(list):]
	if len(l.in.writes) > 0 {
		l.signal()
	}
	return list, entries
}

// propose appends the writes queued since the last step.
func (l *leading) propose(ctx context.Context) error {
	if l.tail.bytes >= l.o.Tail {
		return nil // until other regions have confirmed some of it
	}
	if l.o.Replica.State().Removed() {
		return ErrRemoved // the waiting writers get this error; none of their writes was taken
	}
	list, entries := l.takeWrites()
	if len(list) == 0 {
		return nil
	}
	out, results, err := l.stepFor(ctx, election.Propose{Entries: election.Position(len(list))}, l.o.Clock.Now(), entries)
	if err == nil && out.Refused == nil && len(results) == 0 {
		err = errors.New("internal error: a write was not appended to the shard's cross-region log")
	}
	if err != nil {
		for _, w := range list {
			w.finish(nil, fmt.Errorf("%w: %w", group.ErrIndefinite, err))
		}
		return err
	}
	if out.Refused != nil {
		err := l.refusal(out.Refused)
		for _, w := range list {
			w.finish(nil, err)
		}
		return nil
	}
	_, epoch := l.state.Owner()
	for i, w := range list {
		w.at, w.epoch = out.Wrote.From+election.Position(i), epoch
		l.tail.add(w.at, uint64(len(w.entry)))
		if w.catalog {
			l.announceAt = w.at
		}
		if all := results[0].Entries; i < len(all) {
			w.result = all[i]
		}
	}
	l.waiting = append(l.waiting, list...)
	l.acknowledge()
	return nil
}

// refusal returns the error for a write that was not accepted.
func (l *leading) refusal(err error) error {
	switch {
	case errors.As(err, new(*election.NotOwnerError)):
		return l.notOwner()
	case errors.Is(err, election.ErrFull):
		return &limit.Exhausted{What: fmt.Sprintf("shard %d: %v", l.id, err), Wait: busyWait}
	}
	return fmt.Errorf("shard %d: %w: %s", l.id, group.ErrUnavailable, err.Error()) // whatever it is, another try can help
}

// acknowledge answers the writes that have become durable enough to be answered.
func (l *leading) acknowledge() {
	l.tail.confirm(l.state.Confirmed())
	if len(l.waiting) == 0 {
		return
	}
	_, epoch := l.state.Owner()
	owning := l.state.Phase() == election.Owning
	serves := l.serves(&l.state)
	kept := l.waiting[:0]
	for _, w := range l.waiting {
		mine := owning && w.epoch == epoch
		switch {
		case w.at <= l.state.Confirmed() && (mine || l.holdsWrite(w)), mine && !w.quorum && serves:
			w.finish(w.result, nil)
		case mine && w.catalog && l.state.CannotBeOutvoted():
			w.finish(w.result, nil)
		case !mine && (w.epoch != l.given.epoch || l.last >= l.given.till):
			w.finish(nil, errInDoubt)
		default:
			kept = append(kept, w)
		}
	}
	clear(l.waiting[len(kept):])
	l.waiting = kept
}

// holdsWrite reports whether the log holds a write from a past epoch. A write also counts as held if it precedes the first
// entry of the owner that this region flipped the shard to.
func (l *leading) holdsWrite(w *write) bool {
	r := &l.state.Record
	return r.Holds(election.EntryID{Epoch: w.epoch, Position: w.at}) || w.epoch == l.given.epoch && w.at < l.given.first.Position &&
		slices.ContainsFunc(r.Control, func(c election.Control) bool { return c.EntryID == l.given.first })
}

// serves reports whether the state may answer right now.
func (s *Shard) serves(state *election.State) bool {
	return s.o.Clock.Trusted() && !s.o.Replica.State().Removed() && state.Serves(s.o.Clock.Now())
}

// errNoOwner says that it is not known yet who the new owner is.
var errNoOwner = fmt.Errorf("%w: the region no longer owns the shard, and no other owner is known yet. Try again; if this persists, check `watershed owner show`", group.ErrUnavailable)

// notOwner returns the error that names the owner. If the last known owner is this region itself, the error asks for another try.
func (s *Shard) notOwner() error {
	if s.o.Replica.State().Removed() {
		return fmt.Errorf("shard %d: %w", s.id, ErrRemoved)
	}
	owner, epoch := s.o.Replica.State().Owner()
	if owner == s.o.Replica.Config().Self || owner == "" {
		return fmt.Errorf("shard %d: %w", s.id, errNoOwner)
	}
	return &NotOwnerError{s.id, owner, epoch}
}
