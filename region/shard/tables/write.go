package tables

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"github.com/watershed-db/watershed/crdt/table"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
)

// Bounds of what commands on tables may hold.
const (
	maxOp   = 2 << 20   // bytes of an encoded operation
	maxOpen = 1<<31 - 1 // sessions and gaps
)

// Write is a client's operation on a key of a table that all regions write. It is applied, a duplicate where
// the shard holds it already, or refused with a Refusal.
type Write struct {
	Actor  table.Actor // under which it is numbered: refused where the shard writes under another one
	Table  tabledef.ID
	Type   table.Type
	Key    []byte // of the row: one value as crdt.Value.AppendKey writes it, and its part (tabledef.Def.RowKey)
	Op     table.Op
	Now    int64 // the region's time, in ms
	Limits table.Limits
}

// Forward is one entry of an actor's history as another region has it: an operation, or a beginning or closing. It is
// refused where it is not the next one, and a duplicate where it is held.
type Forward struct {
	Actor table.Actor
	Tip   table.Tip // the actor's tip after it
	Op    *Op       // nil for a beginning or closing
}

// Op is an operation on a key of a table.
type Op struct {
	Table tabledef.ID
	Type  table.Type
	Key   []byte // with its part, since a peer's operation may arrive before its table
	Op    table.Op
}

// Close ends the sessions born before a moment, for good: a promise to the other regions.
type Close struct {
	Actor table.Actor
	Born  int64 // in ms
}

// Begin makes the region write as a new actor: a restored region would otherwise reuse old numbers for new writes. Floor is
// the highest that any member has told, and Need what all of them told they hold. It is refused while the shard lacks that.
type Begin struct {
	Actor table.Actor
	Floor int64
	Need  table.Tips
	// Closed also ends the sessions born before it. It covers everything the region may have promised to close, even if it
	// was started from old disks and has forgotten. Only drawn actors use it.
	Closed int64
}

// RaiseFloor raises the birth below which every session is complete, where the shard holds what is needed for that.
type RaiseFloor struct {
	Floor int64
	Need  table.Tips
}

// Sweep drops the tips of drawn actors that are over at a floor which every region has reached.
type Sweep struct{ Floor int64 }

// Refusal says why an operation on a table was refused. The numbers travel between nodes.
type Refusal uint8

// The reasons to refuse an operation, which then changes nothing.
const (
	RefusedOperation Refusal = iota + 1 // it does not fit the table's type, or is out of bounds
	RefusedAhead                        // its session's birth or its stamp lies too far ahead
	RefusedExpired                      // its session has ended: whether it was taken before is no longer known
	RefusedSessions                     // too many sessions are open
	RefusedGaps                         // its session holds too many operations beyond a missing one
	RefusedSize                         // the value would be too big
	RefusedActor                        // the region does not write under that number, or not yet
	RefusedDropped                      // the table was dropped
	RefusedUnknown                      // the shard has not been told of the table yet
)

var refusals = [...]string{"", "operation", "ahead", "expired", "sessions", "gaps", "size", "actor", "dropped", "unknown"}

// String returns the reason's name, for messages and metrics.
func (r Refusal) String() string {
	if r == 0 || int(r) >= len(refusals) {
		return fmt.Sprintf("refusal %d", uint8(r))
	}
	return refusals[r]
}

// refusalOf says which of crdt/table's refusals err is.
func refusalOf(err error) Refusal {
	switch {
	case errors.Is(err, table.ErrAhead):
		return RefusedAhead
	case errors.Is(err, table.ErrExpired):
		return RefusedExpired
	case errors.Is(err, table.ErrFull):
		return RefusedSessions
	case errors.Is(err, table.ErrGaps):
		return RefusedGaps
	}
	return RefusedOperation
}

func (s *Step) Write(c *Write) {
	t := s.State
	if !t.Begun || t.Actor != c.Actor {
		s.refuse(RefusedActor, "the region does not write as member %d on this shard yet", c.Actor)
		return
	}
	held, err := t.sessions.Admit(c.Op.ID, c.Now, c.Limits)
	if held {
		s.Duplicate("")
		return
	}
	if s.Leaves() {
		s.refuse(RefusedActor, "the region is leaving the deployment")
		return
	}
	if err == nil {
		err = c.Op.Validate(c.Type, c.Now, c.Limits.MaxAhead)
	}
	if err != nil {
		s.refuse(refusalOf(err), "%v", err)
		return
	}
	def, live := s.Told.Get(c.Table)
	key, _, _ := tabledef.CutPart(c.Key)
	switch of, _ := def.Type.CRDT(); {
	case s.Told.Dropped(c.Table):
		s.refuse(RefusedDropped, "the table was dropped")
		return
	case !live:
		s.refuse(RefusedUnknown, "the shard has not been told of table %s", c.Table)
		return
	case of != c.Type:
		s.refuse(RefusedOperation, "table %s holds values of type %s, not %s", def.Name, def.Type, c.Type)
		return
	case !bytes.Equal(def.RowKey(key, c.Op.Data), c.Key):
		s.refuse(RefusedOperation, "table %s has %d parts, and the element is not in row %x", def.Name, def.Parts, c.Key)
		return
	}
	o := &Op{c.Table, c.Type, c.Key, c.Op}
	v, ok := s.applyOp(o)
	if !ok {
		s.refuse(RefusedOperation, "the table holds values of another type than %s", c.Type)
		return
	}
	if n := len(v.Append(nil)); n > def.MaxBytes {
		s.refuse(RefusedSize, "the value would have %d bytes, %d are allowed", n, def.MaxBytes)
		return
	}
	s.Taken++
	s.keepOp(o, v)
	s.takeOwn(0, c.Op.ID.Session.Born)
}

// takeOwn numbers the next entry of this region's actor: an operation of a session born at born, or a closing.
func (s *Step) takeOwn(closed, born int64) {
	t := s.State
	tips := withTip(t.Tips, t.Actor, t.Tips[t.Actor])
	tips.Take(t.Actor, closed, born)
	s.setTips(tips, t.Actor)
}

// setTips stores an actor's tip and lets other regions know.
func (s *Step) setTips(m table.Tips, actor table.Actor) {
	t := s.State
	stored := m[actor]
	t.Tips = m
	s.Set(tipKeyOf(actor), table.Tips{actor: stored}.Append(nil))
	s.ForPeers(actor, m[actor])
}

// Forwarded returns what another region is told of a command that is an entry of an actor's history, nil for any other command. Tip says
// where the history stands after it.
func Forwarded(command any, actor table.Actor, m table.Tip) *Forward {
	switch c := command.(type) {
	case *Write:
		return &Forward{actor, m, &Op{c.Table, c.Type, c.Key, c.Op}}
	case *Forward:
		return c
	case *Close, *Begin:
		return &Forward{Actor: actor, Tip: m}
	}
	return nil
}

// applyOp returns a key's value with an operation applied. It is not ok if the key holds one of another type.
func (s *Step) applyOp(o *Op) (v table.Value, ok bool) {
	if v, ok = s.value(RowName(o.Table, o.Key), o.Type); ok {
		v.Apply(&o.Op)
		v.Fold(s.sessions)
	}
	return v, ok
}

// keepOp stores the value that an operation has led to, nil if its table was dropped, and the operation's id.
func (s *Step) keepOp(o *Op, v table.Value) {
	t, session := s.State, o.Op.ID.Session
	before := t.sessions.Beyond(session)
	t.sessions.Add(o.Op.ID)
	t.Beyond += t.sessions.Beyond(session) - before
	s.Set(sessionKey(session), t.sessions.AppendOne(nil, session))
	if v != nil {
		s.setValue(RowName(o.Table, o.Key), v)
	}
}

func (s *Step) Forward(c *Forward) {
	t := s.State
	if t.Tips.Holds(c.Actor, c.Tip, t.sessions.Floor()) {
		s.Duplicate("")
		return
	}
	tips := withTip(t.Tips, c.Actor, t.Tips[c.Actor])
	if !tips.Follow(c.Actor, c.Tip) {
		s.Refuse("entry %d of member %d is missing", t.Tips[c.Actor].Position+1, c.Actor)
		return
	}
	if o := c.Op; o != nil {
		if err := o.Op.Validate(o.Type, maxMillis, maxMillis); err != nil {
			s.Malformed("%v", err)
			return
		}
		var v table.Value
		if !s.Told.Dropped(o.Table) {
			var ok bool
			if v, ok = s.applyOp(o); !ok {
				s.Malformed("the table holds values of another type than %s", o.Type)
				return
			}
		}
		s.Followed++
		s.keepOp(o, v)
	}
	s.setTips(tips, c.Actor)
}

func (s *Step) Close(c *Close) {
	t := s.State
	switch {
	case !t.Begun || t.Actor != c.Actor:
		s.refuse(RefusedActor, "the region does not write as member %d on this shard yet", c.Actor)
	case !t.sessions.Close(c.Born):
		s.Duplicate("")
	default:
		s.takeOwn(t.sessions.Closed(), 0)
	}
}

func (s *Step) Begin(c *Begin) {
	t := s.State
	if t.Begun && t.Actor == c.Actor {
		s.Duplicate("")
		return
	}
	if !t.Covers(c.Need) {
		s.refuse(RefusedActor, "the shard does not hold yet what its floor was told with")
		return
	}
	tips := withTip(t.Tips, c.Actor, t.Tips[c.Actor])
	if t.Tips[c.Actor] == (table.Tip{}) {
		delete(tips, c.Actor)
	}
	closed := max(c.Floor, t.sessions.Floor(), c.Closed, t.promised(c.Actor.Member()))
	if _, err := tips.Begin(c.Actor, closed); err != nil {
		s.refuse(RefusedActor, "%v", err)
		return
	}
	t.sessions.Close(closed)
	if c.Floor > t.sessions.Floor() {
		s.raise(c.Floor)
		s.Need = c.Need
	}
	s.headChanged = true
	t.Actor, t.Begun = c.Actor, true
	s.setTips(tips, c.Actor)
}

// promised returns the birth below which a member has closed sessions under any of its numbers.
func (t *State) promised(member uint16) (closed int64) {
	for a, tip := range t.Tips {
		if a.Member() == member {
			closed = max(closed, tip.Closed)
		}
	}
	return max(closed, t.sessions.Closed())
}

func (s *Step) Sweep(c *Sweep) {
	t := s.State
	if c.Floor <= t.Swept || c.Floor > t.sessions.Floor() {
		s.Duplicate("")
		return
	}
	s.headChanged = true
	t.Swept, t.Tips = c.Floor, maps.Clone(t.Tips)
	for _, actor := range t.Tips.Sweep(c.Floor) {
		s.Set(tipKeyOf(actor), nil)
	}
}

func (s *Step) RaiseFloor(c *RaiseFloor) {
	t := s.State
	switch {
	case c.Floor <= t.sessions.Floor():
		s.Duplicate("")
	case !t.Covers(c.Need):
		s.Refuse("the shard does not hold yet what the floor was told with")
	default:
		s.headChanged = true
		s.raise(c.Floor)
		t.Need = c.Need
	}
}

// raise forgets the sessions below a floor.
func (s *Step) raise(floor int64) {
	t := s.State
	s.headChanged = true
	for id := range t.sessions.All() {
		if id.Born >= floor {
			break
		}
		t.Beyond -= t.sessions.Beyond(id)
	}
	if t.sessions.Raise(floor) {
		s.Clear(sessionKey(table.SessionID{}), sessionKey(table.SessionID{Born: floor}))
	}
}
