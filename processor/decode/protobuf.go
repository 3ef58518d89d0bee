package decode

import (
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
)

// enter sets the fields of a message to their defaults.
func (s *scan) enter(m *message) {
	m.entered = true
	if m.misfit != nil {
		s.fail(m.misfit)
	}
	for _, f := range m.fields {
		s.unset(f)
	}
}

func (s *scan) unset(f *protoField) {
	s.row.drop(f.slots)
	if f.message != nil {
		f.message.entered = false
	}
	switch slot := f.want.Slot; {
	case slot < 0:
	case f.item != nil:
		s.row.list(slot)
	case f.kind == schema.Array || f.kind == schema.Map || f.kind == schema.Unknown:
		s.row.spoil(slot, holdsOf(f.kind))
	case f.optional || f.kind == schema.Record:
		s.row.set(slot, crdt.Null())
	case f.kind == schema.String || f.kind == schema.Bytes:
		s.row.set(slot, crdt.Text(""))
	default:
		s.number(f, uint64(f.zero))
	}
}

// tag reads what stands before a field. The number is 0 at the end, and after an error.
func (s *scan) tag(end int) (int32, protowire.Type) {
	if s.i > end {
		s.broken("a field is longer than its message")
	}
	if s.i >= end || s.err != nil {
		return 0, 0
	}
	tag := s.uvarint()
	if tag>>3 == 0 || tag>>3 > uint64(protowire.MaxValidNumber) {
		s.broken("not a field's number")
		return 0, 0
	}
	return int32(tag >> 3), protowire.Type(tag & 7)
}

// skipField skips a field's value.
func (s *scan) skipField(number int32, wire protowire.Type) {
	n := protowire.ConsumeFieldValue(protowire.Number(number), wire, s.b[s.i:])
	if n < 0 {
		s.broken("not a field's value")
		return
	}
	s.i += n
}

// delimited reads a length, and returns where the value ends.
func (s *scan) delimited() (end int) {
	size := len(s.take(s.uvarint()))
	end, s.i = s.i, s.i-size
	return end
}

// message reads fields up to end.
func (s *scan) message(m *message, end int) {
	for number, wire := s.tag(end); number != 0; number, wire = s.tag(end) {
		start, read := s.i, false
		for _, f := range m.fields {
			if f.number == number && f.kind != schema.Unknown {
				s.i, read = start, true
				s.field(f, number, wire)
			} else if slices.Contains(f.rivals, number) {
				s.unset(f)
			}
		}
		if !read {
			s.skipField(number, wire)
		}
	}
}

func wireOf(kind schema.Kind) protowire.Type {
	switch kind {
	case schema.Float, schema.Fixed32, schema.Sfixed32:
		return protowire.Fixed32Type
	case schema.Double, schema.Fixed64, schema.Sfixed64:
		return protowire.Fixed64Type
	case schema.String, schema.Bytes, schema.Record, schema.Map:
		return protowire.BytesType
	}
	return protowire.VarintType
}

func (s *scan) field(f *protoField, number int32, wire protowire.Type) {
	switch slot := f.want.Slot; {
	case f.item != nil:
		s.repeated(f.item, number, wire)
	case f.kind == schema.Array || f.kind == schema.Unknown:
		s.skipField(number, wire)
	case f.kind == schema.Record && wire == protowire.StartGroupType:
		s.group(f, number)
	case wire != wireOf(f.kind):
		s.broken("field " + f.want.Path + " is not of its type")
	case f.kind == schema.Record:
		s.nested(f, s.delimited())
	case f.kind == schema.Map:
		s.entry(f, s.delimited())
	case slot < 0:
		s.skipField(number, wire)
	case f.kind == schema.String:
		s.text(slot, s.take(s.uvarint()))
	case f.kind == schema.Bytes:
		s.bytes(slot, s.take(s.uvarint()))
	case wire == protowire.Fixed32Type:
		s.number(f, s.littleEndian(4))
	case wire == protowire.Fixed64Type:
		s.number(f, s.littleEndian(8))
	default:
		s.number(f, s.uvarint())
	}
}

// repeated reads one element, or a pack of numbers.
func (s *scan) repeated(item *protoField, number int32, wire protowire.Type) {
	one := func(wire protowire.Type) {
		s.unset(item)
		if s.field(item, number, wire); !s.row.keepItem() {
			s.broken(tooManyItems)
		}
	}
	if wire != protowire.BytesType || wireOf(item.kind) == wire || item.kind == schema.Unknown {
		one(wire)
		return
	}
	end := s.delimited()
	for s.i < end && s.err == nil {
		one(wireOf(item.kind))
	}
	s.tag(end) // finds a number that goes beyond the pack
}

func (s *scan) nested(f *protoField, end int) {
	if !f.message.entered {
		if f.want.Slot >= 0 {
			s.row.spoil(f.want.Slot, anObject)
		}
		s.enter(f.message)
	}
	start := s.i
	if s.message(f.message, end); f.value != nil && s.err == nil {
		s.i = start
		parts := s.partsOf(end)
		s.messageValue(f.want.Slot, f.value, &parts)
	}
}

// group reads a message that stands between two tags.
func (s *scan) group(f *protoField, number int32) {
	body, size := protowire.ConsumeGroup(protowire.Number(number), s.b[s.i:])
	if size < 0 {
		s.broken("not a field's value")
		return
	}
	after := s.i + size
	if s.nested(f, s.i+len(body)); s.err == nil {
		s.i = after
	}
}

// entry reads an entry of a map. Its key may follow its value.
func (s *scan) entry(f *protoField, end int) {
	start := s.i
	var key []byte
	for number, wire := s.tag(end); number != 0; number, wire = s.tag(end) {
		if number == 1 && wire == protowire.BytesType {
			key = s.take(s.uvarint())
		} else {
			s.skipField(number, wire)
		}
	}
	for _, m := range f.entries {
		if s.err == nil && m.fields[0].want.Name == string(key) {
			s.i = start
			s.enter(m)
			s.message(m, end)
		}
	}
}

// number sets a field to what the bits of its value stand for.
func (s *scan) number(f *protoField, bits uint64) {
	v := crdt.Int(int64(bits))
	switch f.kind {
	case schema.Float:
		s.float32(f.want.Slot, uint32(bits))
		return
	case schema.Double:
		s.float(f.want.Slot, math.Float64frombits(bits))
		return
	case schema.Bool:
		v = crdt.Bool(bits != 0)
	case schema.Int, schema.Sfixed32:
		v = crdt.Int(int64(int32(bits)))
	case schema.Uint32:
		v = crdt.Int(int64(uint32(bits)))
	case schema.Sint32:
		v = crdt.Int(unzigzag(uint64(uint32(bits))))
	case schema.Sint64:
		v = crdt.Int(unzigzag(bits))
	case schema.Uint64, schema.Fixed64:
		if bits > math.MaxInt64 {
			v = crdt.Big(strconv.FormatUint(bits, 10))
		}
	case schema.Enum:
		v = crdt.Int(int64(int32(bits)))
		if symbol, ok := f.symbols[int32(bits)]; ok {
			v = crdt.Text(symbol)
		}
	}
	s.row.set(f.want.Slot, v)
}
