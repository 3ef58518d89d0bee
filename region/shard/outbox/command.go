package outbox

import (
	"encoding/binary"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Batch opens batch N of the outbox: rows of all windows whose end is above the cursor, up to To.
type Batch struct {
	Generation crdt.GenerationID
	N          uint64 // one more than the last plan's
	Partial    bool   // rows go out as incomplete, up to the partial watermark
	To         int64
	Release    Release
}

// Done closes batch N after the sink has committed it. Its rows came from a snapshot of the shard at the log index Index.
type Done struct {
	Generation crdt.GenerationID
	N          uint64
	Index      uint64
	Dirty      []DirtyRow // which dirty rows the batch covered; their own Index is not used
	All        bool       // it covered all that the view had, so Dirty is empty
	Written    bool       // the sink has committed it, which an empty batch does not need
	Eager      bool       // it also opens the next batch, if rows have changed; see Step.DoneEagerly
}

// DirtyRow is a window and key whose row changed after it was planned or sent. The Key of a session ends with its start; see Session.
type DirtyRow struct {
	End   int64
	Key   []byte
	Index uint64 // the applied index of the last change
}

// SizeOf returns about how much memory a list of dirty rows takes.
func SizeOf(dirty []DirtyRow) (size int) {
	for _, m := range dirty {
		size += int(unsafe.Sizeof(m)) + len(m.Key)
	}
	return size
}

// InheritStep says what an Inherit does.
type InheritStep uint8

// The steps. The numbers are stored on disk.
const (
	// InheritCursors begins with the cursors of the former owner's Handover: from here on changes are marked.
	InheritCursors InheritStep = iota + 1
	// InheritDirty takes dirty rows over.
	InheritDirty
	// InheritEnd takes the last ones over, and lets the region send.
	InheritEnd
	// InheritNothing gives up: the region sends everything above the horizon.
	InheritNothing
	// InheritShown notes, of a region that sends, that another one may have sent rows up to Shown.
	InheritShown
	// InheritReturned notes, of a region that sends, that it has the keys of all lost owners, and that these may have sent siblings' rows
	// up to Shown.
	InheritReturned
	// InheritLost notes, of a region that sends, that its sink may have lost rows: everything above the horizon is sent again. Leaders ask for a
	// repair instead.
	InheritLost
)

// Inherit records what other regions have written to the sink. The steps before InheritShown make up a handover, during which the new
// owner writes nothing. The command is refused unless the shard has reached the offsets At, and Since matches the outbox's.
type Inherit struct {
	Generation           crdt.GenerationID
	Epoch                election.Epoch // the owner's, which must still be current
	Step                 InheritStep
	Since                uint64
	Full, Partial, Shown int64
	At                   []crdt.SourcePoint
	Dirty                []DirtyRow
	// These two are the former owner's. Timeline is the Digest of its Share, which must be the shard's.
	Timeline    uint64
	Corrections Corrections
}

// shared reports whether the command says anything that only a shared sink has.
func (c *Inherit) shared() bool {
	return c.Step == InheritReturned || c.Timeline != 0 || c.Corrections != Corrections{}
}

// Unsent closes batch N without advancing the cursors. A former owner proposes it for a batch that the sink never committed.
type Unsent struct {
	Generation crdt.GenerationID
	N          uint64
}

// Of returns the generation that the command is about.
func (c *Batch) Of() crdt.GenerationID   { return c.Generation }
func (c *Done) Of() crdt.GenerationID    { return c.Generation }
func (c *Inherit) Of() crdt.GenerationID { return c.Generation }
func (c *Unsent) Of() crdt.GenerationID  { return c.Generation }

func (c *Batch) AppendBody(b []byte) []byte {
	b = binary.AppendVarint(wire.AppendBool(binary.AppendUvarint(append(b, c.Generation[:]...), c.N), c.Partial), c.To)
	if c.Release.ByRow {
		b = c.Release.append(b)
	}
	return b
}

func (c *Batch) ReadBody(r *catalog.Reader) {
	c.Generation, c.N, c.Partial, c.To = r.Take16(), r.Uvarint(), r.Bool(), r.Varint()
	if r.Err != nil || len(r.B) == 0 {
		return
	}
	c.Release = readRelease(r)
	if !c.Release.ByRow || c.Release.Shown < c.Release.Final {
		r.Fail("a plan that releases rows up to %d and %d", c.Release.Final, c.Release.Shown)
	}
}

// The flags of a Done, in a last byte that is left out without them.
const (
	doneAll = 1 << iota
	doneWritten
	doneEager
)

func (c *Done) AppendBody(b []byte) []byte {
	b = appendDirty(wire.AppendNumbers(append(b, c.Generation[:]...), c.N, c.Index), c.Dirty)
	if flags := wire.Flag(c.All, doneAll) | wire.Flag(c.Written, doneWritten) | wire.Flag(c.Eager, doneEager); flags != 0 {
		b = append(b, flags)
	}
	return b
}

func (c *Done) ReadBody(r *catalog.Reader) {
	c.Generation, c.N, c.Index, c.Dirty = r.Take16(), r.Uvarint(), r.Uvarint(), readDirty(r)
	if len(r.B) == 0 {
		return
	}
	flags := r.Byte()
	c.All = flags&doneAll != 0
	c.Written = flags&doneWritten != 0
	c.Eager = flags&doneEager != 0
	if flags == 0 || flags > doneAll|doneWritten|doneEager || (c.All && len(c.Dirty) > 0) {
		r.Fail("a Done for all dirty rows, and for some")
	}
}

func (c *Inherit) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(append(b, c.Generation[:]...), uint64(c.Epoch))
	b = binary.AppendUvarint(append(b, byte(c.Step)), c.Since)
	b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, c.Full), c.Partial), c.Shown)
	if b = appendDirty(catalog.AppendSourcePoints(b, c.At), c.Dirty); c.shared() {
		b = c.Corrections.append(binary.AppendUvarint(b, c.Timeline))
	}
	return b
}

func (c *Inherit) ReadBody(r *catalog.Reader) {
	c.Generation, c.Epoch, c.Step, c.Since = r.Take16(), election.Epoch(r.Uvarint()), InheritStep(r.Byte()), r.Uvarint()
	c.Full, c.Partial, c.Shown = r.Varint(), r.Varint(), r.Varint()
	c.At, c.Dirty = r.SourcePoints(), readDirty(r)
	extended := r.Err == nil && len(r.B) > 0
	if extended {
		c.Timeline, c.Corrections = r.Uvarint(), readCorrections(r)
	}
	if c.Step < InheritCursors || c.Step > InheritLost || extended != c.shared() {
		r.Fail("step %d", c.Step)
	}
	if c.Full == crdt.MaxTime || c.Partial < c.Full {
		r.Fail("cursors %d and %d", c.Full, c.Partial)
	}
}

func (c *Unsent) AppendBody(b []byte) []byte {
	return binary.AppendUvarint(append(b, c.Generation[:]...), c.N)
}

func (c *Unsent) ReadBody(r *catalog.Reader) { c.Generation, c.N = r.Take16(), r.Uvarint() }

func appendDirty(b []byte, list []DirtyRow) []byte {
	return wire.AppendList(b, list, func(m DirtyRow, b []byte) []byte { return wire.AppendBytes(binary.AppendVarint(b, m.End), m.Key) })
}

func readDirty(r *catalog.Reader) []DirtyRow {
	return wire.List(&r.Reader, MaxDirty, func() DirtyRow { return DirtyRow{End: r.Varint(), Key: r.Bytes(MaxDirtyKey)} }, nil)
}
