package table

import (
	"fmt"
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Limits bound what a shard accepts from clients. What peers send was checked in their region and is always accepted.
// Replicas must decide alike, so limits arrive with the command, like the time.
type Limits struct {
	MaxAhead int64 // ms that births and stamps may lie ahead of the shard's time
	Open     int   // sessions that live
	Gaps     int   // operations of one session that are held beyond one that is missing
}

// Sessions are the ids of the operations that a copy of a shard holds, over all tables and keys. They identify retries and
// let values fold. A copy stores an operation's effect and its id in one write. The zero Sessions is empty. It is not safe
// for concurrent use.
type Sessions struct {
	ids    ids
	closed int64 // clients' operations of sessions born before this are refused; at least the floor
	open   int   // sessions born at or after closed
}

// Floor returns the birth below which every session is complete: its operations, those of every region, are all held.
func (s *Sessions) Floor() int64 { return s.ids.floor }

// Prefix returns the sequence up to which all operations of a session are held.
func (s *Sessions) Prefix(id SessionID) uint64 {
	r, _ := s.ids.sessions.get(id)
	return r.prefix
}

// Closed returns the birth below which sessions accept no more operations.
func (s *Sessions) Closed() int64 { return s.closed }

// Len returns how many sessions are kept: those that live, and those that have ended and are not yet complete everywhere.
func (s *Sessions) Len() int { return len(s.ids.sessions) }

// Open returns how many sessions live, of those that are kept.
func (s *Sessions) Open() int { return s.open }

// Beyond returns how many operations of a session are held beyond its prefix.
func (s *Sessions) Beyond(id SessionID) int {
	r, _ := s.ids.sessions.get(id)
	return len(r.above)
}

// All returns the sessions that are kept, in order. s must not change meanwhile.
func (s *Sessions) All() iter.Seq[SessionID] {
	return func(yield func(SessionID) bool) {
		for _, p := range s.ids.sessions {
			if !yield(p.key) {
				return
			}
		}
	}
}

// AppendOne appends the encoding of Sessions with floor 0 that hold only one of s's sessions. s must have that session.
func (s *Sessions) AppendOne(b []byte, id SessionID) []byte {
	r, _ := s.ids.sessions.get(id)
	one := ids{sessions: list[SessionID, run]{{id, r}}}
	return one.appendTo(append(b, version, kindSessions))
}

// Load adds a session that AppendOne wrote. It must sort after all that s has. It fails with crdt.ErrEncoding otherwise, or
// if it is malformed.
func (s *Sessions) Load(b []byte) error {
	one, err := DecodeSessions(b)
	if err != nil {
		return err
	}
	n := len(s.ids.sessions)
	if one.Floor() > 0 || one.Len() != 1 {
		return fmt.Errorf("load client sessions: %w: a stored entry does not hold exactly one session, so this replica of the shard is corrupt; see \"A replica is damaged\" in the runbook", crdt.ErrEncoding)
	}
	p := one.ids.sessions[0]
	if p.key.Born < s.ids.floor || n > 0 && s.ids.sessions[n-1].key.Compare(p.key) >= 0 {
		return fmt.Errorf("load client sessions: %w: session %s is out of order, so this replica of the shard is corrupt; see \"A replica is damaged\" in the runbook", crdt.ErrEncoding, p.key)
	}
	s.ids.sessions = append(s.ids.sessions, p)
	if p.key.Born >= s.closed {
		s.open++
	}
	return nil
}

// Close ends the sessions born before a moment, for good, and reports whether it ended any that could have lived. It is a
// promise to the other regions (Tip), so it arrives as a command, with the leader's time minus a session's lifetime.
func (s *Sessions) Close(born int64) bool {
	born = min(born, maxMillis)
	if born <= s.closed {
		return false
	}
	s.closed = born
	s.count()
	return true
}

func (s *Sessions) count() { s.open = len(s.ids.sessions) - bornBelow(s.ids.sessions, s.closed) }

// Admit decides what to do with a client's operation. held means that it was applied before, here or elsewhere, and should
// be answered as done. Otherwise, unless there is an error, it should be applied. It fails with ErrOperation, ErrAhead,
// ErrExpired, ErrFull or ErrGaps. now is the shard's time in ms.
func (s *Sessions) Admit(id ID, now int64, l Limits) (held bool, err error) {
	born := id.Session.Born
	switch {
	case !id.valid():
		return false, fmt.Errorf("%w: the write's id %s is not valid: it must consist of a client session and a sequence number", ErrOperation, id)
	case born >= s.ids.floor && s.ids.has(id):
		return true, nil
	case born < s.closed:
		return false, fmt.Errorf("%w: client session %s expired %d ms ago, and accepts no more writes; open a new session", ErrExpired, id.Session, s.closed-born)
	}
	if err := checkAhead(born, now, l.MaxAhead); err != nil {
		return false, fmt.Errorf("session %s: %w", id.Session, err)
	}
	r, known := s.ids.sessions.get(id.Session)
	if !known && s.open >= l.Open {
		return false, fmt.Errorf("%w: %d are open; reuse sessions, or retry after some have expired", ErrFull, s.open)
	}
	if id.Sequence != r.prefix+1 && len(r.above) >= l.Gaps {
		return false, fmt.Errorf("%w: session %s is missing operation %d, and %d later ones have arrived; resend the missing one", ErrGaps, id.Session, r.prefix+1, len(r.above))
	}
	return false, nil
}

// Add takes an operation, and reports whether it was new.
func (s *Sessions) Add(id ID) bool {
	if s.ids.has(id) {
		return false
	}
	r, known := s.ids.sessions.get(id.Session)
	if !known && id.Session.Born >= s.closed {
		s.open++
	}
	if id.Sequence == r.prefix+1 {
		r.prefix++
		s.ids.sessions.set(id.Session, r.contiguous())
		return true
	}
	return s.ids.add(id)
}

// contiguous extends the prefix over the operations that follow it without a gap.
func (r run) contiguous() run {
	n := 0
	for n < len(r.above) && r.above[n] == r.prefix+1 {
		r.prefix++
		n++
	}
	r.above = slices.Delete(r.above, 0, n)
	return r
}

// Join adds the operations of another copy, whose values are joined in the same write. It reports whether s changed; o
// stays as it is and shares nothing with s.
func (s *Sessions) Join(o *Sessions) bool {
	changed := s.ids.join(&o.ids)
	for i, p := range s.ids.sessions {
		s.ids.sessions[i].value = p.value.contiguous()
	}
	s.closed = max(s.closed, s.ids.floor)
	s.count()
	return changed
}

// Raise raises the floor: every session born before it is complete. The caller must know this: the copy's tips must cover
// those that were reported with the floor. It reports whether the floor rose.
func (s *Sessions) Raise(floor int64) bool {
	s.Close(floor)
	return s.ids.raise(min(floor, maxMillis))
}

// Append appends the encoding of the operations. It omits what is closed, which is stored in the copy's own Tip.
func (s *Sessions) Append(b []byte) []byte { return s.ids.appendTo(append(b, version, kindSessions)) }

// DecodeSessions decodes one whole Sessions, which does not alias b. It fails with crdt.ErrEncoding.
func DecodeSessions(b []byte) (*Sessions, error) {
	r := open(b)
	r.head(version, kindSessions)
	s := &Sessions{ids: r.ids()}
	for _, p := range s.ids.sessions {
		if x := p.value; len(x.above) > 0 && x.above[0] == x.prefix+1 {
			r.Fail("session %s could have a longer prefix", p.key)
		}
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("sessions: %w", err)
	}
	s.closed = s.ids.floor
	s.count()
	return s, nil
}
