package tables

import (
	"bytes"
	"encoding/binary"
	"maps"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// State is what a shard holds of tables, beside the values of those that all regions write. Nobody changes a State
// that was handed out. Only the sessions are shared by all versions, and the goroutine that applies commands changes them.
type State struct {
	// Told are the tables that the shard was told of. The rest is of those that all regions write.
	Told *Told
	// Actor is the number under which this region last began to write; Begun says that it ever did.
	Actor table.Actor
	Begun bool
	// Tips say how far each actor's history is held. Not to be modified.
	Tips table.Tips
	// Floor is the birth below which every session is complete in every region, Need what a copy had to hold to know so.
	Floor int64
	Need  table.Tips
	// Swept is a floor that every region has reached: the tips of drawn actors that are over at it were dropped.
	Swept int64
	// Closed is the birth below which sessions take nothing more here. Open counts the sessions that live, Kept those and the
	// ones that have ended above the floor, Beyond the operations that are held beyond one that is missing.
	Closed             int64
	Open, Kept, Beyond int
	// Staged is another copy that is being received or adopted; nil for none.
	Staged *StagedCopy
	// Taken counts the operations of this region's clients since the machine was opened, Followed those of other regions.
	Taken, Followed uint64

	copies uint32 // how many copies were ever begun

	sessions *table.Sessions // shared by all versions: only the applying goroutine may look inside
}

// StagedCopy is another region's copy, stored beside the shard's own. It has no effect until it is adopted; from then on a
// key's value is the join of what both hold, until merging has passed the key.
type StagedCopy struct {
	Copy    uint32
	Chunks  uint32
	Adopted bool
	// Own and Theirs are the floors of the two copies when it was adopted: a key that one lacks is empty there at its floor.
	Own, Theirs int64
	// Merged is the name up to which keys have been merged: those at or above it have not.
	Merged []byte
}

// New returns the State of a shard without tables.
func New() *State { return &State{Told: &Told{}, sessions: new(table.Sessions)} }

// note updates the figures from the sessions.
func (t *State) note() {
	t.Floor, t.Closed, t.Open, t.Kept = t.sessions.Floor(), t.sessions.Closed(), t.sessions.Open(), t.sessions.Len()
}

// The name prefixes of this package's small values.
const (
	nameTold  = 'b' // how far the shard was told; before an id what a live table is, or nothing for a dropped one
	nameTable = 'w' // all else, by kind
)

// Kinds of small values, after nameTable:
const (
	kindHead    = 'h' // actor, floor, the copy beside
	kindTip     = 'm' // before an actor (2 bytes, a drawn one 8): its Tips
	kindSession = 's' // before birth (8) and nonce (8): the Sessions of one session
	kindValue   = 'v' // before a row's name: a value
	kindBeside  = 'w' // the same: a value of the copy beside
	kindPart    = 'x' // before the number of a chunk (4): Sessions of the copy beside, a part of them
)

func nameOf(kind byte, parts ...[]byte) []byte {
	return keyspace.MetaKey(append([][]byte{{nameTable, kind}}, parts...)...)
}

func tipKeyOf(a table.Actor) []byte {
	if a.Drawn() {
		return nameOf(kindTip, binary.BigEndian.AppendUint64(nil, uint64(a)))
	}
	return nameOf(kindTip, binary.BigEndian.AppendUint16(nil, uint16(a)))
}

func sessionKey(id table.SessionID) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(id.Born))
	return nameOf(kindSession, binary.BigEndian.AppendUint64(b, id.Nonce))
}

func partKey(chunk uint32) []byte {
	return nameOf(kindPart, binary.BigEndian.AppendUint32(nil, chunk))
}

// RowName returns what the rows of a key of a table are named by: their order is that of tables, then keys.
func RowName(id tabledef.ID, key []byte) []byte {
	return append(append(make([]byte, 0, 16+len(key)), id[:]...), key...)
}

// maxRowName bounds a RowName.
const maxRowName = 16 + keyspace.MaxUserKey

func (t *State) appendHead(b []byte) []byte {
	b = binary.AppendUvarint(wire.AppendBool(append(b, catalog.RecordVersion), t.Begun), uint64(t.Actor))
	b = binary.AppendUvarint(wire.AppendBytes(binary.AppendUvarint(b, uint64(t.Floor)), t.Need.Append(nil)), uint64(t.copies))
	x := t.Staged
	if b = wire.AppendBool(b, x != nil); x != nil {
		b = wire.AppendBool(binary.AppendUvarint(binary.AppendUvarint(b, uint64(x.Copy)), uint64(x.Chunks)), x.Adopted)
		b = wire.AppendBytes(binary.AppendUvarint(binary.AppendUvarint(b, uint64(x.Own)), uint64(x.Theirs)), x.Merged)
	}
	if t.Swept > 0 {
		b = binary.AppendUvarint(b, uint64(t.Swept))
	}
	return b
}

func (t *State) readHead(r *catalog.Reader) {
	r.RecordVersion()
	t.Begun, t.Actor = r.Bool(), readActor(r)
	t.sessions.Raise(readMillis(r))
	t.Need, t.copies = readTips(r), r.Uint32()
	if r.Bool() {
		x := &StagedCopy{Copy: r.Uint32(), Chunks: r.Uint32(), Adopted: r.Bool(), Own: readMillis(r), Theirs: readMillis(r)}
		x.Merged = bytes.Clone(r.Bytes(maxRowName + 1))
		t.Staged = x
	}
	if r.Err == nil && len(r.B) > 0 {
		t.Swept = readMillis(r)
	}
}

// Load reads a State, all but the values. Scan calls each with the small values whose keys begin with prefix, and the rest
// of each key.
func Load(scan func(prefix []byte, each func(name, value *catalog.Reader))) *State {
	t := New()
	scan(toldKey(), t.Told.load)
	scan(nameOf(kindHead), func(_, value *catalog.Reader) { t.readHead(value) }) // the floor before the sessions above it
	scan(nameOf(kindTip), func(name, value *catalog.Reader) {
		m, err := table.DecodeTips(value.Rest())
		value.Check(err)
		for a, tip := range m {
			t.Tips = withTip(t.Tips, a, tip)
			if !bytes.Equal(name.Rest(), tipKeyOf(a)[len(nameOf(kindTip)):]) {
				name.Fail("the tip of actor %d", a)
			}
		}
	})
	scan(nameOf(kindSession), func(name, value *catalog.Reader) {
		name.Take(16)
		value.Check(t.sessions.Load(value.Rest()))
	})
	if t.Begun {
		t.sessions.Close(t.Tips[t.Actor].Closed)
	}
	for id := range t.sessions.All() {
		t.Beyond += t.sessions.Beyond(id)
	}
	t.note()
	return t
}

// withTip returns tips with one more. Tips that were handed out are not modified.
func withTip(m table.Tips, a table.Actor, to table.Tip) table.Tips {
	next := maps.Clone(m)
	if next == nil {
		next = table.Tips{}
	}
	next[a] = to
	return next
}
