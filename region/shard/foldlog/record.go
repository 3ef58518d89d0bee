// Package foldlog defines how a fold is stored in a shard's owned log: as the rows of a table of its own, which entries of
// the kind ownedtable.Step change. It is pure: region/flow/folding reads through it, and writes the entries that it makes.
package foldlog

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/fold"
)

// Rows of a fold's table, by the first byte of their keys. Integers are big-endian, and each value begins with version.
//
//	'c' number (8)      Chunk: rows that wait for the sinks
//	'd' time (7) key    nothing: a step that passes this time must look at the key
//	'h'                 Head, which may be packed
//	'k' key             kept: state and timers
//	's'                 Sent
const (
	keyChunk = 'c'
	keyDue   = 'd'
	keyHead  = 'h'
	keyKept  = 'k'
	keySent  = 's'

	version = 1
	// timeBias makes all event times positive, and keeps them within 7 bytes.
	timeBias = 1 << 55
	dueSize  = 8 // of what stands before the user's key
	maxText  = 2 << 10
)

// foldBit marks the tables of folds. No table of a user has it: it would need an epoch of 2^63.
const foldBit = 0x80

// Table returns the table of a generation's fold.
func Table(id crdt.GenerationID) ownedtable.TableID {
	id[0] |= foldBit
	return ownedtable.TableID(id)
}

// GenerationOf returns the generation whose fold a table holds; false for a user's table.
func GenerationOf(t ownedtable.TableID) (crdt.GenerationID, bool) {
	ok := t[0]&foldBit != 0
	t[0] &^= foldBit
	return crdt.GenerationID(t), ok
}

func chunkKey(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{keyChunk}, n) }

func keptKey(key []byte) []byte { return append([]byte{keyKept}, key...) }

func dueKey(at int64, key []byte) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(max(at, -timeBias)+timeBias))
	b[0] = keyDue
	return append(b, key...)
}

func dueTime(key []byte) int64 { return int64(binary.BigEndian.Uint64(key)&(1<<56-1)) - timeBias }

// Position is a position in the sequence of a fold's rows on one shard, given by what precedes it. Rows does not count the
// rows that report refusals.
type Position struct{ Chunks, Rows, Bytes uint64 }

func (p Position) append(b []byte) []byte { return wire.AppendNumbers(b, p.Chunks, p.Rows, p.Bytes) }

func readPosition(r *wire.Reader) Position { return Position{r.Uvarint(), r.Uvarint(), r.Uvarint()} }

// Head is a fold's progress. Every entry of a step expects the head that it was made from, and writes the next one.
type Head struct {
	Job  string
	Done fold.Progress
	// Open is the target of a partly written step, or nil if there is none. That step has finished the keys below Next.
	Open *fold.Progress
	Next []byte
	// Written is the position after the last chunk that counts. Chunks beyond it belong to an unfinished piece.
	Written Position
	// Numbered is the first free number for rows of the time Done.End. Only steps that do not advance time produce such
	// rows ahead of the next step.
	Numbered uint32

	Keys        uint64 // with a state or a timer
	Events      uint64 // folded or refused
	Refused     uint64 // events and timers
	LastRefusal string
}

func (h *Head) encode() []byte {
	b := wire.AppendBool(appendProgress(wire.AppendBytes([]byte{version}, h.Job), h.Done), h.Open != nil)
	if h.Open != nil {
		b = wire.AppendBytes(appendProgress(b, *h.Open), h.Next)
	}
	return wire.AppendBytes(wire.AppendNumbers(h.Written.append(b), uint64(h.Numbered), h.Keys, h.Events, h.Refused), h.LastRefusal)
}

func (h *Head) read(r *wire.Reader) {
	h.Job, h.Done = r.Text(maxText), readProgress(r)
	if r.Bool() {
		open := readProgress(r)
		h.Open, h.Next = &open, r.Bytes(keyspace.MaxUserKey)
	}
	h.Written, h.Numbered = readPosition(r), r.Uint32()
	h.Keys, h.Events, h.Refused, h.LastRefusal = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Text(maxText)
}

func appendProgress(b []byte, p fold.Progress) []byte {
	sources := slices.SortedFunc(maps.Keys(p.Sources), crdt.CompareSources)
	return wire.AppendList(binary.AppendVarint(b, p.End), sources, func(s crdt.Source, b []byte) []byte {
		return binary.AppendVarint(binary.AppendVarint(crdt.AppendSource(b, s), p.Sources[s].Offset), p.Sources[s].Watermark)
	})
}

func readProgress(r *wire.Reader) fold.Progress {
	p := fold.Progress{End: r.Varint(), Sources: map[crdt.Source]fold.Reached{}}
	for n := r.Size(); n > 0 && !r.Failed(); n-- {
		s, rest, err := crdt.CutSource(r.B)
		if r.Check(err); err == nil {
			r.B = rest
			p.Sources[s] = fold.Reached{Offset: r.Varint(), Watermark: r.Varint()}
		}
	}
	return p
}

// kept is a key's row.
type kept struct {
	fold.Held
	due int64 // its time in the index of due keys: no later than it needs a step
}

func (k *kept) encode() []byte { return k.Append(binary.AppendVarint([]byte{version}, k.due)) }

func (k *kept) read(r *wire.Reader) {
	k.due = r.Varint()
	k.Read(r)
}

// Chunk holds consecutive rows.
type Chunk struct {
	End  Position
	Rows []fold.Row
}

func (c *Chunk) encode() []byte {
	return wire.AppendList(c.End.append([]byte{version}), c.Rows, fold.Row.Append)
}

func (c *Chunk) read(r *wire.Reader) {
	c.End = readPosition(r)
	c.Rows = wire.List(r, ownedtable.MaxValue, func() fold.Row { return fold.ReadRow(r) }, nil)
}

// Sent says which rows the sinks are known to have. Their own cursors may be ahead.
type Sent struct {
	Removed Position // the chunks before it are gone
	Outlets map[string]Position
}

// Of returns where an outlet continues. A new one begins with the oldest rows that are kept.
func (s *Sent) Of(outlet string) Position {
	if at := s.Outlets[outlet]; at.Chunks > s.Removed.Chunks {
		return at
	}
	return s.Removed
}

// Least returns the position of the outlet that is furthest behind.
func (s *Sent) Least(outlets []string) Position {
	least := s.Removed
	for i, name := range outlets {
		if at := s.Of(name); i == 0 || at.Chunks < least.Chunks {
			least = at
		}
	}
	return least
}

func (s *Sent) encode() []byte {
	return wire.AppendList(s.Removed.append([]byte{version}), lists.SortedKeys(s.Outlets), func(name string, b []byte) []byte {
		return s.Outlets[name].append(wire.AppendBytes(b, name))
	})
}

func (s *Sent) read(r *wire.Reader) {
	s.Removed, s.Outlets = readPosition(r), map[string]Position{}
	for n := r.Size(); n > 0 && !r.Failed(); n-- {
		name := r.Text(maxText)
		s.Outlets[name] = readPosition(r)
	}
}
