package ownedtable

import (
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// Version is the first byte of all of this package's encodings. Numbers are varints in their shortest form, and every value
// has exactly one encoding.
const Version = 1

// reader decodes this package's encodings.
type reader struct{ wire.Reader }

// open begins to read an encoding.
func open(b []byte) *reader {
	r := &reader{wire.Reader{B: b}}
	r.Version(Version, election.ErrVersion)
	return r
}

// flags reads a byte in which only the given bits may be set.
func (r *reader) flags(known byte) byte {
	f := r.Byte()
	if f&^known != 0 {
		r.Fail("flags %#x", f)
	}
	return f & known
}

// optional reads at most limit bytes, which alias the buffer; nil for none.
func (r *reader) optional(limit int) []byte {
	n := r.Count(limit)
	if n == 0 {
		return nil
	}
	return r.Take(n)
}

func (r *reader) millis() int64 { return int64(r.UvarintTo(MaxMillis)) }

func (r *reader) position() election.Position { return election.Position(r.UvarintTo(1<<63 - 1)) }

func (r *reader) epoch() election.Epoch { return election.Epoch(r.UvarintTo(1<<63 - 1)) }

func (r *reader) entryID() election.EntryID {
	return election.EntryID{Epoch: r.epoch(), Position: r.position()}
}

func (r *reader) session() Session { return Session{Born: r.millis(), Nonce: r.Fixed64()} }
