package crdt

import (
	"bytes"
	"encoding/binary"
)

// AppendRank appends bytes by which the values that an aggregate prefers sort first. The column has taken a single value, and its
// aggregate Sorts. Values that tie in a ranking with ties have one rank, and so may others. No rank is the beginning of another.
//
// Of a record's source only the topic counts, which is all that tells the rows of a stage apart.
func (c *Cell) AppendRank(b []byte, col int) []byte {
	a := &c.cols[col]
	switch x := a.ext.(type) {
	case *set:
		return append(append(b, x.key(0)...), 0)
	case *picked:
		return reverseFrom(len(b), x.at.appendRank(b), x.last)
	case *ranking:
		e := &x.entries[0]
		b = reverseFrom(len(b), e.by.appendRank(b), a.op == OpArgMax || a.op == OpTopN)
		if a.param.Ties() {
			return b
		}
		return e.at.appendRank(b)
	}
	return reverseFrom(len(b), a.extreme().appendRank(b), a.op == OpMax)
}

// appendRank appends the value's key and ends it, since that of a decimal may begin with another.
func (v Value) appendRank(b []byte) []byte { return append(v.AppendKey(b), 0) }

func (o Order) appendRank(b []byte) []byte {
	return Text(o.Source.Topic).AppendKey(binary.BigEndian.AppendUint64(b, uint64(o.Time)^(1<<63)))
}

// reverseFrom inverts the bytes from start on, if they are to descend.
func reverseFrom(start int, b []byte, descends bool) []byte {
	for i := start; descends && i < len(b); i++ {
		b[i] = ^b[i]
	}
	return b
}

// SubtractRepeats is Subtract for two cells that have taken one and the same value, and so differ only in their records.
func (c *Cell) SubtractRepeats(encoded []byte) error {
	records, _, _, err := CellHead(encoded)
	if err != nil {
		return err
	}
	fewer := *c
	fewer.Records = records
	if records > c.Records || !bytes.Equal(fewer.AppendTo(nil), encoded) {
		return errNotHeld
	}
	c.Records -= records
	return nil
}
