package ownedlog

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Bounds of what commands may hold.
const (
	MaxBytes   = 8 << 20 // of all entries of a Change
	maxCommand = 4 << 20 // bytes of an encoded election.Command
	maxChunk   = 4 << 20 // bytes of a Chunk
)

// Change is one step of the shard's owned log, as failover/election decides it. The proposer names the revision of the
// record that it has computed the step from; at any other revision the step is refused. So the result is what the proposer
// predicted.
type Change struct {
	Revision uint64
	Command  election.Command
	// Entries are the payloads of the entries after Command.Write.Prev, except control entries, in order. It is empty if
	// the region keeps no payloads.
	Entries [][]byte
}

// Rejoin makes the region a new member of the owned log, without promises: one that was left out by force, or restored.
// With Alone no other member is left, and it is the owner at once.
type Rejoin struct {
	Revision    uint64
	As          election.MemberID
	Incarnation election.MemberID
	Alone       bool
}

// Stage opens a new copy of the state of the shard's owned tables, to be filled by chunks with what the owner held at a
// entry id; one that was open before is dropped. The result's Copy is its number.
type Stage struct {
	EntryID election.EntryID
	Digest  ownedtable.Digest
}

// Chunk adds rows, as ownedtable.Export hands them out, to the open copy. Chunks are numbered from 0 and taken each once, in
// order. When all are there, a Change that installs the entry id switches to it.
type Chunk struct {
	Copy, Number uint32
	Rows         []byte
}

// Unstage drops the open copy, if it has that number.
type Unstage struct{ Copy uint32 }

// Discard settles an entry of the region's divergence ledger at an operator's request.
type Discard struct {
	EntryID election.EntryID
	Reason  string
}

func (c *Change) AppendBody(b []byte) []byte {
	size := 64
	for _, e := range c.Entries {
		size += 3 + len(e)
	}
	b = wire.AppendBytes(binary.AppendUvarint(slices.Grow(b, size), c.Revision), c.Command.Encode())
	return wire.AppendParts(b, c.Entries)
}

func (c *Change) ReadBody(r *catalog.Reader) {
	c.Revision = r.Uvarint()
	command, err := election.DecodeCommand(r.Bytes(maxCommand))
	r.Check(err)
	c.Command = command
	n, size := r.Count(MaxBytes), 0
	if r.Err == nil && n > 0 && (c.Command.Kind != election.Append || uint64(n) != Payloads(c.Command.Write)) {
		r.Fail("%d payloads for %v", n, c.Command)
	}
	for i := 0; i < n && r.Err == nil; i++ {
		e := r.Bytes(ownedtable.MaxEntry)
		if size += len(e); size > MaxBytes {
			r.Fail("entries of more than %d bytes", MaxBytes)
		}
		c.Entries = append(c.Entries, e)
	}
}

// Payloads returns how many of a write's entries are not control entries.
func Payloads(w election.Write) uint64 {
	return uint64(w.Last-w.Prev.Position) - uint64(len(w.Control))
}

func (c *Rejoin) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, c.Revision), uint64(c.As)), uint64(c.Incarnation))
	return wire.AppendBool(b, c.Alone)
}

func (c *Rejoin) ReadBody(r *catalog.Reader) {
	c.Revision, c.As, c.Incarnation = r.Uvarint(), readMember(r), readMember(r)
	c.Alone = r.Bool()
	if c.As == 0 || c.Incarnation == 0 {
		r.Fail("member 0")
	}
}

func readMember(r *catalog.Reader) election.MemberID {
	return election.MemberID(r.UvarintTo(1<<16 - 1))
}

func (c *Stage) AppendBody(b []byte) []byte {
	return append(election.AppendEntryID(b, c.EntryID), c.Digest[:]...)
}

func (c *Stage) ReadBody(r *catalog.Reader) { c.EntryID, c.Digest = readEntryID(r), r.Take16() }

func (c *Chunk) AppendBody(b []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Copy)), uint64(c.Number)), c.Rows)
}

func (c *Chunk) ReadBody(r *catalog.Reader) {
	c.Copy, c.Number, c.Rows = r.Uint32(), r.Uint32(), r.Bytes(maxChunk)
}

func (c *Unstage) AppendBody(b []byte) []byte { return binary.AppendUvarint(b, uint64(c.Copy)) }

func (c *Unstage) ReadBody(r *catalog.Reader) { c.Copy = r.Uint32() }

func (c *Discard) AppendBody(b []byte) []byte {
	return wire.AppendBytes(election.AppendEntryID(b, c.EntryID), c.Reason)
}

func (c *Discard) ReadBody(r *catalog.Reader) {
	c.EntryID, c.Reason = readEntryID(r), r.Text(ownedtable.MaxReason)
}

func readEntryID(r *catalog.Reader) election.EntryID {
	return election.EntryID{Epoch: election.Epoch(r.Uvarint()), Position: election.Position(r.Uvarint())}
}
