package catalog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rowid"
)

// EntryOp says what a catalog entry did.
type EntryOp uint8

// opRule is a row of ops.
type opRule struct {
	format uint32                // the first one that has the op
	enter  func(*Catalog, Entry) // applies an entry to a clone of the catalog
	value  func(*Reader)         // if set, reads the value that an entry's File encodes, to check it
}

// CheckFormat fails if a shard may not store the entry's Lineage while a format is in force.
func (e Entry) CheckFormat(inForce uint32) error {
	if e.Lineage != nil && inForce < e.Lineage.Format() {
		return fmt.Errorf("pausing, starting or replaying job %s needs storage format %[2]d, but format %[3]d is in force: run `watershed upgrade --to %[2]d`", e.Lineage.Job, e.Lineage.Format(), inForce)
	}
	return nil
}

// Entry is one entry of the catalog. Entries are immutable.
type Entry struct {
	Epoch    uint64 // the first half of its ID
	Serial   uint64 // the second half; 0 in an entry that was copied, where that is its Position
	Position uint64 // in this catalog, from 1 without gaps. It rises when an entry with a lower id is merged
	// Follows is the entry whose version of a job or table this one changes. It is zero for the first, and for other entries.
	Follows crdt.GenerationID

	Op         EntryOp
	Generation crdt.GenerationID // which one it is about, or which table by the bytes of its id
	Name       string
	File       []byte
	Table      table.Def // of an entry about a table; what follows is of jobs alone
	Meaning    [32]byte
	Pinned     []job.Pinned
	Tag        Tag
	Secret     rowid.Secret
	Lineage    *Lineage // of the job from this entry on; nil if that stays as it is
}

// ID returns the entry's id, which is also that of a generation or table that it adds.
func (e Entry) ID() crdt.GenerationID { return GenerationOf(e.Epoch, cmp.Or(e.Serial, e.Position)) }

// stamp orders what shards are told. It only rises, also when entries with lower ids are merged.
func (e Entry) stamp() crdt.GenerationID {
	if e.displaced() {
		return GenerationOf(drawnBit, e.Position)
	}
	return GenerationOf(e.Epoch, e.Position)
}

// GenerationOf returns the id of the generation that the entry at (epoch, position) began. A region's own counter could be
// reused after a takeover; these can't.
func GenerationOf(epoch, position uint64) (id crdt.GenerationID) {
	binary.BigEndian.PutUint64(id[:8], epoch)
	binary.BigEndian.PutUint64(id[8:], position)
	return id
}

// Earlier reports whether the entry with the id a comes before that with the id b.
func Earlier(a, b [16]byte) bool { return bytes.Compare(a[:], b[:]) < 0 }

func compareIDs(a, b crdt.GenerationID) int { return bytes.Compare(a[:], b[:]) }

// compareOrder orders entries by their ids, so that each comes after all that its owner knew of.
func compareOrder(a, b crdt.GenerationID) int {
	if !Drawn(a) && !Drawn(b) { // the epochs of copied entries may fall
		return cmp.Or(bytes.Compare(a[8:], b[8:]), compareIDs(a, b))
	}
	return compareIDs(a, b)
}

// An entry says which format its pins need, so that a build without these versions refuses it and does not run the job with another
// meaning. Up to format 5 those are bits in the byte of its op. Entries with later pins or a later op have formatFollows there, which
// no older build takes for an op, and then the format and the op in fields of their own. So there is room for 255 ops.
const (
	pinsNewer, pinsThird, pinsFourth = 0x40, 0x20, 0x10
	pinsFifth                        = pinsThird | pinsFourth
	formatFollows                    = pinsNewer | pinsThird | pinsFourth
)

// lineageFormat is the format from which an encoded entry says whether it has a Lineage.
const lineageFormat = 9

// formatBits has those bits of the formats from 1.
var formatBits = []byte{0, pinsNewer, pinsThird, pinsFourth, pinsFifth}

// format returns the format that the entry's encoding names. Up to format 5 it says nothing of the op.
func (e Entry) format() uint32 {
	if e.Lineage != nil {
		return max(e.Lineage.Format(), FormatOf(e.Pinned))
	}
	if e.Op == DefaultsSet {
		return e.defaults().Format()
	}
	if f := ops[e.Op].format; f > uint32(len(formatBits)) {
		return max(f, FormatOf(e.Pinned))
	}
	return FormatOf(e.Pinned)
}

// appendKind appends the entry's op and format, and whether it has a tag.
func (e Entry) appendKind(b []byte) []byte {
	var tag byte
	if e.Tag != (Tag{}) {
		tag = tagged
	}
	format := e.format()
	if format > uint32(len(formatBits)) {
		return append(binary.AppendUvarint(append(b, formatFollows|tag), uint64(format)), byte(e.Op))
	}
	return append(b, byte(e.Op)|formatBits[format-1]|tag)
}

// kind reads what appendKind wrote.
func (r *Reader) kind() (op EntryOp, format uint32, hasTag bool) {
	first := r.Byte()
	op, hasTag = EntryOp(first&^(formatFollows|tagged)), first&tagged != 0
	format = uint32(1 + slices.Index(formatBits, first&formatFollows))
	if first&^tagged == formatFollows {
		format, op = r.Uint32(), EntryOp(r.Byte())
		if format <= uint32(len(formatBits)) {
			format = 0 // it has one encoding only
		}
	}
	if _, known := ops[op]; !known || format == 0 || hasTag && op > JobDeleted {
		r.Fail("registry entry of kind %d", first)
	}
	return op, format, hasTag
}

// AppendTo appends the entry's encoding.
func (e Entry) AppendTo(b []byte) []byte {
	b = e.appendKind(binary.AppendUvarint(binary.AppendUvarint(b, e.Epoch), e.Position))
	b = wire.AppendBytes(append(b, e.Generation[:]...), e.Name)
	b = wire.AppendBytes(b, e.File)
	if e.Op == TableAdded || e.Op == TableDropped {
		return AppendTable(b, e.Table)
	}
	b = AppendPins(append(b, e.Meaning[:]...), e.Pinned)
	b = AppendSecret(b, e.Pinned, e.Secret)
	if e.Tag != (Tag{}) {
		b = append(b, e.Tag[:]...)
	}
	if e.format() >= lineageFormat {
		if b = wire.AppendBool(b, e.Lineage != nil); e.Lineage != nil {
			b = e.Lineage.AppendTo(b)
		}
	}
	return b
}

// DecodeEntry decodes one whole encoded entry. It shares no bytes with b.
func DecodeEntry(b []byte) (Entry, error) {
	r := Reader{wire.Reader{B: bytes.Clone(b)}}
	e := r.Entry()
	return e, r.Done()
}

// Entry reads an entry, which shares the buffer's bytes.
func (r *Reader) Entry() (e Entry) {
	e.Epoch, e.Position = r.Uvarint(), r.Uvarint()
	op, written, hasTag := r.kind()
	e.Op = op
	e.Generation, e.Name, e.File = r.Take16(), r.Text(MaxName), r.Bytes(MaxFile)
	if e.Op == TableAdded || e.Op == TableDropped {
		e.Table = r.Table()
		if e.Table.Name != e.Name {
			r.Fail("an entry of table %q about %q", e.Table.Name, e.Name)
		}
		return e
	}
	e.Meaning, e.Pinned = r.Take32(), r.Pins()
	e.Secret = r.Secret(e.Pinned)
	if hasTag {
		e.Tag = r.Tag()
	}
	if written >= lineageFormat && r.Bool() {
		l := r.storedLineage()
		e.Lineage = &l
	}
	if r.Err == nil && written != e.format() {
		r.Fail("registry entry of format %d with the pins of another format", written)
	}
	if read := ops[e.Op].value; read != nil && r.Err == nil {
		value := Reader{wire.Reader{B: e.File}}
		read(&value)
		r.Check(value.Done())
	}
	return e
}
