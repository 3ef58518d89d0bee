package table

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
)

// ErrActor marks an actor that has already written. Its number can't be reused for another history.
var ErrActor = errors.New("internal error: the writer id has already been used for table writes and can't be reused")

// Actor is the author of a history, which is everything that one leader of the shard takes from its region's clients. Its
// lowest 16 bits are the region's member number; the others are random, drawn by the leader. So no two histories have one
// actor, even if a region is started from an old copy of its disks. In format 1 an actor is the member number alone.
type Actor uint64

// ActorOf returns the actor of a member with random bits, of which the 48 highest count.
func ActorOf(member uint16, random uint64) Actor {
	return Actor(max(random>>16, 1)<<16 | uint64(member))
}

// Member returns the member number of the region.
func (a Actor) Member() uint16 { return uint16(a) }

// Drawn says that the actor has random bits.
func (a Actor) Drawn() bool { return a>>16 != 0 }

// Tip says how much of an actor's history a copy holds: everything up to Position.
type Tip struct {
	Position uint64 // the actor's entries are numbered from 1, which is its begin
	Closed   int64  // after Position, the actor takes nothing from sessions born before this
	Latest   int64  // the latest birth of a session it took an operation from; only for drawn actors
}

// Over reports whether a floor has passed everything the tip covers, so that every copy with that floor holds it.
func (m Tip) Over(floor int64) bool { return max(m.Closed, m.Latest) < floor }

// Tips say what a copy of a shard holds: each actor's history up to its tip. They are stored in one write with the values
// and Sessions they cover.
type Tips map[Actor]Tip

// Begin starts the history of a new actor on a copy: its first entry closes what lies below the copy's floor. It fails with
// ErrActor if the actor has a tip already.
func (m Tips) Begin(a Actor, floor int64) (Tip, error) {
	if _, used := m[a]; used {
		return Tip{}, fmt.Errorf("start writing to tables with writer id %d: %w", a, ErrActor)
	}
	return m.Take(a, floor, 0), nil
}

// Take numbers the actor's next entry: an operation of a session born at born, or a closing of sessions born before closed, if that is
// not below the last closing.
func (m Tips) Take(a Actor, closed, born int64) Tip {
	next := Tip{Position: m[a].Position + 1, Closed: max(m[a].Closed, closed)}
	if a.Drawn() {
		next.Latest = max(m[a].Latest, born)
	}
	m[a] = next
	return next
}

// Follow advances an actor's tip over a forwarded entry. It returns false and changes nothing unless the entry is the next
// in the actor's history.
func (m Tips) Follow(a Actor, to Tip) bool {
	if to.Position != m[a].Position+1 {
		return false
	}
	m[a] = to
	return true
}

// Join merges the tips of a copy whose values and Sessions are joined in the same write.
func (m Tips) Join(o Tips) {
	for a, theirs := range o {
		ours := m[a]
		m[a] = Tip{max(ours.Position, theirs.Position), max(ours.Closed, theirs.Closed), max(ours.Latest, theirs.Latest)}
	}
}

// Holds reports whether a copy with tips m and that floor holds an actor's history up to a tip. The tips of drawn actors are dropped when
// the floor is above them (Sweep).
func (m Tips) Holds(a Actor, to Tip, floor int64) bool {
	return m[a].Position >= to.Position || a.Drawn() && to.Over(floor)
}

// Covers reports whether a copy with tips m and that floor holds all that one with tips o holds.
func (m Tips) Covers(o Tips, floor int64) bool {
	for a, theirs := range o {
		if !m.Holds(a, theirs, floor) {
			return false
		}
	}
	return true
}

// Sweep drops the tips of drawn actors that are over at a floor which every region has reached, and returns them. An actor
// that still writes is never dropped, because no floor passes what it has closed.
func (m Tips) Sweep(floor int64) (over []Actor) {
	for a, tip := range m {
		if a.Drawn() && tip.Over(floor) {
			over = append(over, a)
			delete(m, a)
		}
	}
	slices.Sort(over)
	return over
}

// Drawn reports whether any of the actors is drawn.
func (m Tips) Drawn() bool {
	for a := range m {
		if a.Drawn() {
			return true
		}
	}
	return false
}

// Append appends m's encoding: number of actors, then for each in order: the difference of its number, position, closed
// and, for a drawn actor, latest.
func (m Tips) Append(b []byte) []byte {
	kind := kindTips
	if m.Drawn() {
		kind = kindDrawnTips
	}
	b = binary.AppendUvarint(append(b, version, kind), uint64(len(m)))
	last := Actor(0)
	for _, a := range slices.Sorted(maps.Keys(m)) {
		b = m[a].AppendOf(a, binary.AppendUvarint(b, uint64(a-last)))
		last = a
	}
	return b
}

// AppendOf appends the encoding of an actor's tip.
func (m Tip) AppendOf(a Actor, b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Position), uint64(m.Closed))
	if a.Drawn() {
		b = binary.AppendUvarint(b, uint64(m.Latest))
	}
	return b
}

// DecodeTips decodes whole Tips, which are never nil. It fails with crdt.ErrEncoding.
func DecodeTips(b []byte) (Tips, error) {
	r, most := open(b), uint64(1<<16-1)
	kind := kindTips
	if len(b) > 1 && b[1] == kindDrawnTips {
		kind, most = kindDrawnTips, math.MaxUint64
	}
	r.head(version, kind)
	n := r.Size()
	m := make(Tips, min(n, 1024))
	last := uint64(0)
	for i := 0; i < n && !r.Failed(); i++ {
		step := r.Uvarint()
		if i > 0 && step == 0 || step > most-last {
			r.Fail("actors out of order")
			break
		}
		last += step
		tip := Tip{Position: r.Uvarint(), Closed: r.millis(0)}
		if Actor(last).Drawn() {
			tip.Latest = r.millis(0)
		}
		m[Actor(last)] = tip
	}
	if kind == kindDrawnTips && !m.Drawn() {
		r.Fail("no actor is drawn")
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("tips: %w", err)
	}
	return m, nil
}
