package tables

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// besideAt returns the copy beside where it counts for a row: adopted, and not merged as far as that.
func (t *State) besideAt(row []byte) *StagedCopy {
	if x := t.Staged; x != nil && x.Adopted && bytes.Compare(row, x.Merged) >= 0 {
		return x
	}
	return nil
}

// decodeRow decodes a stored value; one that is not there is empty at a floor. It is not ok if it is of another type.
func decodeRow(of table.Type, b []byte, there bool, floor int64) (v table.Value, ok bool, err error) {
	if !there {
		return table.New(of, floor), true, nil
	}
	if is, known := table.TypeOf(b); known && is != of && !(is == table.TypeUpDown && of == table.TypeCounter) {
		return nil, false, nil
	}
	v, err = table.Decode(of, b)
	return v, true, err
}

// joinRows joins the rows of the local copy and of the copy beside it (nil if there is none) into one value.
func joinRows(of table.Type, t *State, x *StagedCopy, row stored) (v table.Value, ok bool, err error) {
	if x == nil {
		return decodeRow(of, row.own, row.inOwn, t.Floor)
	}
	if v, ok, err = decodeRow(of, row.own, row.inOwn, x.Own); !ok || err != nil {
		return nil, ok, err
	}
	theirs, alike, err := decodeRow(of, row.beside, row.inBeside, x.Theirs)
	if alike && err == nil { // a peer that says otherwise is wrong
		v.Join(theirs)
	}
	return v, true, err
}

// stored is what the local copy and the one beside hold under one name.
type stored struct {
	own, beside     []byte
	inOwn, inBeside bool
}

// value returns a key's value, for changing. It is not ok if the key holds one of another type.
func (s *Step) value(row []byte, of table.Type) (v table.Value, ok bool) {
	x := s.besideAt(row)
	var r stored
	r.own, r.inOwn = s.Get(nameOf(kindValue, row))
	if x != nil {
		r.beside, r.inBeside = s.Get(nameOf(kindBeside, row))
	}
	v, ok, err := joinRows(of, s.State, x, r)
	if err != nil {
		s.Fail(fmt.Errorf("%w: a table's value: %w", catalog.ErrState, err))
		return nil, false
	}
	return v, ok
}

// setValue stores a value. It deletes the row of an empty value, unless the copy beside would then speak for the key.
func (s *Step) setValue(row []byte, v table.Value) {
	key := nameOf(kindValue, row)
	if s.besideAt(row) == nil && v.Empty(s.sessions.Floor()) {
		s.Set(key, nil)
		return
	}
	s.Set(key, v.Append(nil))
}
