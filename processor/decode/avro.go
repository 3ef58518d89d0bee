package decode

import (
	"encoding/hex"
	"fmt"
	"math"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
)

// AvroSize returns the size of the Avro value at the start of b.
func AvroSize(t *schema.Type, b []byte) (int, error) {
	s := scan{b: b, steps: stepsFor(len(b))}
	s.skip(t, 0)
	return s.i, s.err
}

func (s *scan) long() int64 { return unzigzag(s.uvarint()) }

// integer reads an int or a long.
func (s *scan) integer(kind schema.Kind) int64 {
	v := s.long()
	if kind == schema.Int && v != int64(int32(v)) {
		s.broken("an int beyond 32 bits")
	}
	return v
}

func (s *scan) boolean() bool {
	v := s.littleEndian(1)
	if v > 1 {
		s.broken("a boolean that is neither 0 nor 1")
	}
	return v == 1
}

// index reads the number of a branch or symbol. It is -1 after an error.
func (s *scan) index(of int) int {
	i := s.long()
	if i < 0 || i >= int64(of) {
		s.broken("a branch or symbol that the schema lacks")
	}
	if s.err != nil {
		return -1
	}
	return int(i)
}

// next reports whether an array or map has another element. left is what remains of the block, 0 at first.
func (s *scan) next(left *int64) bool {
	if *left == 0 {
		if *left = s.long(); *left < 0 {
			*left = -(*left + 1) + 1
			s.long() // the block's size
		}
	}
	*left--
	return *left != -1 && s.err == nil
}

// step accounts for one value, and reports whether to read it.
func (s *scan) step(depth int) bool {
	s.steps--
	switch {
	case depth > maxDepth:
		s.broken(string(tooDeep))
	case s.steps < 0:
		s.broken("too many values for a record of this size")
	}
	return s.err == nil
}

// skip steps over a value. It checks what avro checks, so that whether a record is well formed does not depend on what a job reads.
func (s *scan) skip(t *schema.Type, depth int) {
	if !s.step(depth) {
		return
	}
	switch t.Kind {
	case schema.Bool:
		s.boolean()
	case schema.Int, schema.Long:
		s.integer(t.Kind)
	case schema.Float:
		s.take(4)
	case schema.Double:
		s.take(8)
	case schema.Bytes, schema.String:
		s.take(uint64(s.long()))
	case schema.Fixed:
		s.take(uint64(t.Size))
	case schema.Enum:
		s.index(len(t.Symbols))
	case schema.Union:
		if i := s.index(len(t.Branches)); i >= 0 {
			s.skip(t.Branches[i], depth+1)
		}
	case schema.Record:
		for i := 0; i < len(t.Fields) && s.err == nil; i++ {
			s.skip(t.Fields[i].Type, depth+1)
		}
	case schema.Array, schema.Map:
		for left := int64(0); s.next(&left); {
			if t.Kind == schema.Map {
				s.take(uint64(s.long()))
			}
			s.skip(t.Items, depth+1)
		}
	}
}

// avro reads a value by its plan.
func (s *scan) avro(p *avroPlan, depth int) {
	switch kind := p.writer.Kind; {
	case p.want == nil:
		s.skip(p.writer, depth)
	case p.misfit != nil:
		s.fail(p.misfit)
	case kind < schema.Record && p.want.Slot < 0, kind == schema.Array && p.parts == nil:
		if s.skip(p.writer, depth); p.want.Slot >= 0 {
			s.row.spoil(p.want.Slot, holdsOf(kind))
		}
	case !s.step(depth):
	case kind < schema.Record:
		s.scalar(p, p.want.Slot)
	case kind == schema.Union:
		if i := s.index(len(p.parts)); i >= 0 {
			s.avro(p.parts[i], depth+1)
		}
	case kind == schema.Array:
		s.row.list(p.want.Slot)
		for left := int64(0); s.next(&left); {
			if s.avro(p.parts[0], depth+1); !s.row.keepItem() {
				s.broken(tooManyItems)
			}
		}
	default:
		if p.want.Slot >= 0 && p.writer.Logical == schema.VariableDecimal {
			s.variableDecimal(p.writer, p.want.Slot)
		} else if p.want.Slot >= 0 {
			s.row.spoil(p.want.Slot, holdsOf(kind))
		}
		if kind == schema.Map {
			s.avroMap(p, depth)
		} else {
			s.avroRecord(p, depth)
		}
	}
}

func (s *scan) avroRecord(p *avroPlan, depth int) {
	for _, f := range p.parts {
		s.avro(f, depth+1)
	}
	for _, d := range p.defaults {
		b, i, steps := s.b, s.i, s.steps
		s.b, s.i, s.steps = d.value, 0, stepsFor(len(d.value))
		s.avro(d.plan, depth+1)
		s.b, s.i, s.steps = b, i, steps
	}
}

// avroMap reads the wanted keys of a map. Of a key that comes twice the last value counts.
func (s *scan) avroMap(p *avroPlan, depth int) {
entries:
	for left := int64(0); s.next(&left); {
		key := s.take(uint64(s.long()))
		for _, value := range p.parts {
			if value.want.Name == string(key) {
				s.row.drop(value.slots)
				s.avro(value, depth+1)
				continue entries
			}
		}
		s.skip(p.writer.Items, depth+1)
	}
}

func (s *scan) scalar(p *avroPlan, slot int) {
	switch p.writer.Kind {
	case schema.Null:
		s.row.set(slot, crdt.Null())
	case schema.Bool:
		s.row.set(slot, crdt.Bool(s.boolean()))
	case schema.Int, schema.Long:
		s.whole(p, slot, s.integer(p.writer.Kind))
	case schema.Float:
		s.float32(slot, uint32(s.littleEndian(4)))
	case schema.Double:
		s.float(slot, math.Float64frombits(s.littleEndian(8)))
	case schema.Enum:
		switch i := s.index(len(p.symbols)); {
		case i < 0:
		case p.symbols[i] == "":
			s.fail(fmt.Errorf("field %s has the enum symbol %q, which the job's schema does not define", p.want.Path, p.writer.Symbols[i]))
		default:
			s.row.set(slot, crdt.Text(p.symbols[i]))
		}
	case schema.Fixed:
		s.octets(p, slot, s.take(uint64(p.writer.Size)))
	default:
		s.octets(p, slot, s.take(uint64(s.long())))
	}
}

// whole sets a field to what an int or long stands for.
func (s *scan) whole(p *avroPlan, slot int, v int64) {
	switch {
	case p.reader.Kind == schema.Float || p.reader.Kind == schema.Double:
		s.float(slot, float64(v))
	case p.reader.Logical == schema.Date:
		s.setScratchText(slot, time.Unix(v*86_400, 0).UTC().AppendFormat(s.scratch, time.DateOnly))
	default:
		s.row.Values[slot], s.row.States[slot] = p.units.convert(v)
		if p.units.state == Instant {
			s.row.SetMicros(slot, p.units.micros(v))
		}
	}
}

// variableDecimal reads the record at hand as a decimal, and stays before it.
func (s *scan) variableDecimal(t *schema.Type, slot int) {
	ahead := scan{b: s.b, i: s.i}
	var digits []byte
	var scale int64
	for _, f := range t.Fields {
		if f.Type.Kind == schema.Bytes {
			digits = ahead.take(uint64(ahead.long()))
		} else {
			scale = ahead.long()
		}
	}
	s.decimal(slot, digits, scale)
}

// octets sets a field to what a string, bytes or a fixed stand for.
func (s *scan) octets(p *avroPlan, slot int, b []byte) {
	switch {
	case s.err != nil:
	case p.reader.Kind == schema.String:
		s.text(slot, b)
	case p.writer.Logical == schema.Decimal:
		s.decimal(slot, b, int64(p.writer.Scale))
	case p.writer.Logical == schema.BigDecimal:
		s.bigDecimal(slot, b)
	case p.reader.Logical == schema.Duration:
		s.duration(slot, b)
	case p.reader.Logical == schema.UUID:
		text := hex.AppendEncode(s.scratch, b[:4])
		for _, part := range [][]byte{b[4:6], b[6:8], b[8:10], b[10:]} {
			text = hex.AppendEncode(append(text, '-'), part)
		}
		s.setScratchText(slot, text)
	default:
		s.bytes(slot, b)
	}
}
