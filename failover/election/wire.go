package election

import (
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt/wire"
)

// Version is the first byte of all of this package's encodings. Numbers are varints in their shortest form, times are
// nanoseconds, and every value has exactly one encoding.
const Version = 1

// ErrEncoding says that bytes are not a valid encoding of the expected type.
var ErrEncoding = wire.ErrEncoding

// ErrVersion says that bytes are of a version that this build does not read.
var ErrVersion = errors.New("a failover message or stored table record has an unsupported encoding version; if a newer build wrote it, upgrade this node")

// AppendEntryID appends the encoding of an entry id.
func AppendEntryID(b []byte, m EntryID) []byte {
	return wire.AppendNumbers(wire.AppendNumbers(b, m.Epoch), m.Position)
}

// The flags of a Config and of its members; the low bits of a member's hold its role.
const (
	flagJoining = 1 << 4
	flagBehind  = 1 << 5
)

func appendConfig(b []byte, c Config) []byte {
	b = append(wire.AppendBool(wire.AppendNumbers(b, c.Number, uint64(c.Highest)), c.Forced), byte(len(c.Members)))
	for _, m := range c.Members {
		b = append(wire.AppendNumbers(b, m.ID), byte(m.Role)|wire.Flag(m.Joining, flagJoining)|wire.Flag(m.Behind, flagBehind))
		b = wire.AppendBytes(b, m.Region)
	}
	return wire.AppendNumbers(wire.AppendNumbers(append(b, byte(len(c.Gone))), c.Gone...), c.Fork)
}

func appendControls(b []byte, list []Control) []byte {
	return wire.AppendList(b, list, func(c Control, b []byte) []byte { return appendConfig(AppendEntryID(b, c.EntryID), c.Config) })
}

func appendWrite(b []byte, w Write) []byte {
	b = appendControls(AppendEntryID(wire.AppendNumbers(b, w.Epoch), w.Prev), w.Control)
	return wire.AppendNumbers(b, w.Last, w.Confirmed, w.Floor)
}

// reader decodes this package's encodings.
type reader struct{ wire.Reader }

// open begins to read an encoding.
func open(b []byte) *reader {
	r := &reader{wire.Reader{B: b}}
	r.Version(Version, ErrVersion)
	return r
}

func (r *reader) epoch() Epoch { return Epoch(r.UvarintTo(1<<63 - 1)) }

func (r *reader) position() Position { return Position(r.UvarintTo(1<<63 - 1)) }

func (r *reader) member() MemberID { return MemberID(r.UvarintTo(1<<16 - 1)) }

func (r *reader) entryID() EntryID { return EntryID{r.epoch(), r.position()} }

func (r *reader) duration(limit time.Duration) time.Duration {
	return time.Duration(r.UvarintTo(uint64(limit)))
}

func (r *reader) config() Config {
	c := Config{Number: r.UvarintTo(1<<63 - 1), Highest: r.member(), Forced: r.Bool()}
	n := int(r.Byte())
	if n > MaxMembers {
		r.Fail("%d members", n)
	}
	for i := 0; i < n && r.Err == nil; i++ {
		m := Member{ID: r.member()}
		f := r.Byte()
		m.Joining, m.Behind = f&flagJoining != 0, f&flagBehind != 0
		m.Role = Role(f &^ (flagJoining | flagBehind))
		if m.Role > Witness || m.ID == 0 || m.ID > c.Highest || i > 0 && c.Members[i-1].ID >= m.ID {
			r.Fail("member %d of role %d", m.ID, m.Role)
		}
		m.Region = r.Text(MaxRegion)
		c.Members = append(c.Members, m)
	}
	n = int(r.Byte())
	if n > MaxMembers {
		r.Fail("%d members gone", n)
	}
	for i := 0; i < n && r.Err == nil; i++ {
		c.Gone = append(c.Gone, r.member())
	}
	c.Fork = r.position()
	return c
}

// controls reads ascending control entries between two positions.
func (r *reader) controls(after, upto Position) []Control {
	n := r.Count(2 * MaxControl) // an owner may add to a claimant's
	var list []Control
	for i := 0; i < n && r.Err == nil; i++ {
		c := Control{EntryID: r.entryID(), Config: r.config()}
		if c.EntryID.Position <= after || c.EntryID.Position > upto || i > 0 && c.EntryID.Epoch < list[i-1].EntryID.Epoch {
			r.Fail("control entries out of order")
		}
		after = c.EntryID.Position
		list = append(list, c)
	}
	return list
}

func (r *reader) write() Write {
	w := Write{Epoch: r.epoch(), Prev: r.entryID()}
	w.Control = r.controls(w.Prev.Position, 1<<63-1)
	w.Last, w.Confirmed, w.Floor = r.position(), r.position(), r.position()
	r.Check(w.check())
	return w
}

// check rejects what no owner could send: entries must follow Prev, and none may have an epoch above the owner's.
func (w Write) check() error {
	last := w.Prev
	if n := len(w.Control); n > 0 {
		if w.Control[0].EntryID.Epoch < w.Prev.Epoch {
			return errors.New("corrupt replication message from the shard's owner: its first log entry has a lower epoch than the preceding entry; the message is dropped. If this repeats, report a bug")
		}
		last = w.Control[n-1].EntryID
	}
	if last.Position > w.Last || last.Epoch > w.Epoch {
		return fmt.Errorf("corrupt replication message from the shard's owner: it says that the log ends at position %d in epoch %v, but includes the later entry %v; the message is dropped. If this repeats, report a bug", w.Last, w.Epoch, last)
	}
	return nil
}
