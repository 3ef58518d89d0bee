package foldlog

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/processor/fold"
)

// ErrRecord says that a row of a fold's table can't be read.
var ErrRecord = errors.New("corrupt data in the stored state of a job's stateful UDF")

// View is a generation's fold at one position of the owned log. It is valid as long as its reader is; Head stays valid after that.
type View struct {
	Head
	// Expect is what the next entry of a step must expect: this head.
	Expect ownedtable.Expect

	view  *ownedtable.View
	table ownedtable.TableID
}

// At returns a fold as of a position. Steps continue from Reader.Held; only rows up to the confirmed position may be sent.
func At(r *ownedtable.Reader, at election.Position, id crdt.GenerationID) (*View, error) {
	view, err := r.At(at)
	if err != nil {
		return nil, err
	}
	v := &View{Head: Head{Done: fold.Start()}, view: view, table: Table(id)}
	v.Expect, err = v.get([]byte{keyHead}, v.Head.read)
	return v, err
}

// get reads a row, if there is one, and returns the expectation that it meets.
func (v *View) get(key []byte, read func(*wire.Reader)) (ownedtable.Expect, error) {
	row, ok, err := v.view.Get(v.table, key)
	if err != nil || !ok {
		return ownedtable.Expect{Kind: ownedtable.Absent}, err
	}
	return ownedtable.Expect{Kind: ownedtable.AtVersion, Version: row.Version}, decode(key, row.Value, read)
}

func decode(key, value []byte, read func(*wire.Reader)) error {
	value, err := unpack(value)
	r := &wire.Reader{B: value}
	r.Check(err)
	r.Version(version, ErrRecord)
	read(r)
	if err := r.Done(); err != nil {
		return fmt.Errorf("%w: %.40q: %w", ErrRecord, key, err)
	}
	return nil
}

// Due calls each with the keys that a step before end must look at, by time, until it returns false.
func (v *View) Due(end int64, each func(at int64, key []byte) bool) error {
	_, err := v.view.Scan(v.table, dueKey(v.Done.End, nil), math.MaxInt, func(key []byte, _ ownedtable.Row) bool {
		return key[0] == keyDue && len(key) >= dueSize && dueTime(key) < end && each(dueTime(key), key[dueSize:])
	})
	return err
}

// Sent returns which rows the sinks are known to have.
func (v *View) Sent() (s Sent, err error) {
	_, err = v.get([]byte{keySent}, s.read)
	return s, err
}

// Chunk returns a chunk with the entry that wrote it; false if it is gone, or does not count yet.
func (v *View) Chunk(number uint64) (c Chunk, by election.EntryID, ok bool, err error) {
	if number >= v.Written.Chunks {
		return c, by, false, nil
	}
	e, err := v.get(chunkKey(number), c.read)
	return c, e.Version, e.Kind == ownedtable.AtVersion && err == nil, err
}

// Past reports whether all rows up to a time lie before a position, and no more can come. Late events give rows of the time Done.End.
func (v *View) Past(at Position, upTo int64) (bool, error) {
	if v.Done.End <= upTo {
		return false, nil
	}
	for n := at.Chunks; n < v.Written.Chunks; n++ {
		c, _, _, err := v.Chunk(n)
		if err != nil || slices.ContainsFunc(c.Rows, func(r fold.Row) bool { return r.Time <= upTo }) {
			return false, err
		}
	}
	return true, nil
}

// Bounds of what one entry removes: the log keeps the old values until all regions have the entry.
const (
	removeRows  = 1024
	removeBytes = 4 << 20
	removeKeys  = 256 << 10
)

// Record returns the entry that records the progress of the job's outlets, and removes chunks that all of them have; nil if
// there is nothing to record. more says that chunks are left for the next one. known holds positions that may be newer than
// the log's.
func (v *View) Record(outlets []string, known map[string]Position) (op *ownedtable.Op, more bool, err error) {
	var old Sent
	expect, err := v.get([]byte{keySent}, old.read)
	if err != nil {
		return nil, false, err
	}
	next, changed := Sent{Removed: old.Removed, Outlets: map[string]Position{}}, false
	for _, name := range outlets {
		next.Outlets[name] = old.Of(name)
		if known[name].Chunks > old.Of(name).Chunks {
			next.Outlets[name], changed = known[name], true
		}
	}
	op = &ownedtable.Op{Kind: ownedtable.Step, Table: v.table, Key: []byte{keySent}, Expect: expect}
	least := next.Least(outlets)
	for next.Removed.Chunks < least.Chunks && len(op.Sets) < removeRows && next.Removed.Bytes-old.Removed.Bytes < removeBytes {
		c, _, ok, err := v.Chunk(next.Removed.Chunks)
		if !ok {
			return nil, false, errors.Join(fmt.Errorf("%w: output chunk %d is missing", ErrRecord, next.Removed.Chunks), err)
		}
		op.Sets, next.Removed = append(op.Sets, ownedtable.Set{Key: chunkKey(next.Removed.Chunks)}), c.End
	}
	if !changed && len(op.Sets) == 0 {
		return nil, false, nil
	}
	op.Sets = append(op.Sets, ownedtable.Set{Key: op.Key, Value: next.encode()})
	return op, next.Removed.Chunks < least.Chunks, nil
}

// Remove returns an entry that removes some rows of a fold whose job is gone; nil if none is left.
func (v *View) Remove() (*ownedtable.Op, error) {
	op, size, keys := &ownedtable.Op{Kind: ownedtable.Step, Table: v.table}, 0, 0
	_, err := v.view.Scan(v.table, nil, math.MaxInt, func(key []byte, r ownedtable.Row) bool {
		op.Sets, size, keys = append(op.Sets, ownedtable.Set{Key: key}), size+len(r.Value), keys+len(key)
		return len(op.Sets) < removeRows && size < removeBytes && keys < removeKeys
	})
	if err != nil || len(op.Sets) == 0 {
		return nil, err
	}
	return op, nil
}
