package crdt

import (
	"cmp"
	"encoding/binary"
	"fmt"
)

// Event is a record that a cell keeps whole, for a fold. A column of OpDistinct holds events as its members: every event
// has a distinct encoding, so cells merge by union, and stores and peers need to know nothing of folds.
type Event struct {
	Order
	// Number distinguishes the rows that a function returned for one record.
	Number uint32
	// Place is the time at which the event is folded: its own, or its source's watermark if that is later.
	Place int64
	// Values are what the fold takes of the record, as AppendValues wrote them.
	Values string
}

// CompareEvents orders events as they are folded: by place, then as records.
func CompareEvents(a, b Event) int {
	if a.Place != b.Place {
		return cmp.Compare(a.Place, b.Place)
	}
	return cmp.Or(a.Order.Compare(b.Order), cmp.Compare(a.Number, b.Number))
}

// Member returns the event as Cell.Add takes it. Use the value for nothing else: its bytes are not UTF-8. Source and offset
// come first, because an encoded set stores common prefixes once.
func (e *Event) Member() Value {
	b := AppendSource(make([]byte, 0, 64+len(e.Values)), *e.Source)
	b = appendUvarint(binary.BigEndian.AppendUint64(b, uint64(e.Offset)), uint64(e.Number))
	b = appendUvarint(appendVarint(b, e.Time), uint64(e.Place-e.Time))
	return Text(string(append(b, e.Values...)))
}

// EachEvent calls each with the events in an encoded cell of a fold, in no particular order. It fails with ErrEncoding.
func EachEvent(cell []byte, each func(Event)) error {
	r := open(cell)
	columns, spans := r.cellHead()
	(&Cell{spans: spans}).mergeHead(&r)
	var source *Source
	for range columns {
		op := r.Byte()
		if Op(op&^colEmpty) != OpDistinct {
			r.Fail("a column of op %d", op)
		}
		if op&colEmpty != 0 {
			continue
		}
		for k := newKeys(&r); k.next(&r); {
			e, err := decodeEvent(k.key, source)
			if err != nil {
				return fmt.Errorf("event: %w", err)
			}
			source = e.Source
			each(e)
		}
	}
	if err := r.Done(); err != nil {
		return fmt.Errorf("decode the events stored in a state entry: %w", err)
	}
	return nil
}

// decodeEvent decodes a member of a set. If likely is the event's source, the event shares it.
func decodeEvent(member []byte, likely *Source) (e Event, err error) {
	v, _, err := CutKey(member)
	r := open([]byte(v.text))
	r.Check(err)
	e.Source = likely
	if likely == nil || !r.takeSame(likely) {
		s := r.source()
		e.Source = &s
	}
	e.Offset, e.Number, e.Time = int64(r.Fixed64()), r.Uint32(), r.Varint()
	e.Place = e.Time + int64(r.Uvarint())
	if e.Place < e.Time {
		r.Fail("place out of range")
	}
	e.Values = v.text[len(v.text)-len(r.Rest()):]
	return e, r.Done()
}

// AppendValues appends values that are null, booleans, numbers or texts. Each keeps its kind.
func AppendValues(b []byte, values ...Value) []byte {
	for _, v := range values {
		if v.IsNull() {
			b = append(b, byte(KindNull))
		} else {
			b = appendValue(b, v)
		}
	}
	return b
}

// DecodeValues appends to dst the values that AppendValues wrote. Their texts share b. It fails with ErrEncoding.
func DecodeValues(dst []Value, b []byte) ([]Value, error) {
	r := open(b)
	for len(r.B) > 0 && !r.Failed() {
		if r.B[0] == byte(KindNull) {
			r.Byte()
			dst = append(dst, Null())
		} else {
			dst = append(dst, r.value())
		}
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("values: %w", err)
	}
	return dst, nil
}
