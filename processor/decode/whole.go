package decode

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/times"
)

// maxWhole bounds the memory that ToJSON takes. The names in a schema can make a short record very long.
const maxWhole = 4 * MaxRecord

// ToJSON returns an Avro or Protobuf record, which has no header, as JSON. Its values are those that a job reads, except that
// a timestamp keeps all its digits. What a job can't use, such as NaN, becomes a text in brackets that says what it is. An error
// wraps ErrMalformed.
func ToJSON(format schema.Format, t *schema.Type, record []byte) ([]byte, error) {
	return writeWhole(format, t, record, false, false)
}

// writeWhole returns a record as JSON, or as a Document. Nested columns are read from that, so a change is a new version of plan.FieldsPin.
func writeWhole(format schema.Format, t *schema.Type, record []byte, document, signedZeros bool) ([]byte, error) {
	if len(record) > MaxRecord {
		return nil, tooLong(len(record))
	}
	w := &whole{scan: scan{b: record, row: NewRow(1), steps: stepsFor(len(record)), exact: true, signedZeros: signedZeros}, document: document}
	if format == schema.Protobuf {
		w.steps = math.MaxInt // fields that are not set take no bytes; each has a name, so maxWhole bounds them
		w.protoMessage(t, record, 0)
	} else if w.avroValue(t, 0); w.err == nil && w.i < len(record) {
		w.broken("bytes after the last field")
	}
	if w.err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, w.err)
	}
	return w.out, nil
}

// whole is a pass over a record that writes every field. It reads each single value into the only slot of its row.
type whole struct {
	scan
	out      []byte
	document bool // out is a Document, which marks what is unusable
	copied   int  // bytes of Protobuf fields that come more than once
}

// more accounts for one value, and reports whether to write it.
func (w *whole) more(depth int) bool {
	if len(w.out)+w.copied > maxWhole {
		w.fail(fmt.Errorf("more than %d bytes as JSON", maxWhole))
	}
	return w.step(depth)
}

func (w *whole) write(s string) { w.out = append(w.out, s...) }

// comma begins a member or an element.
func (w *whole) comma() {
	if last := w.out[len(w.out)-1]; last != '{' && last != '[' {
		w.write(",")
	}
}

func (w *whole) name(name string) {
	w.comma()
	if w.document && !utf8.ValidString(name) {
		w.out = append(w.out, unusableMark)
		name = notText
	}
	w.out = append(crdt.AppendQuoted(w.out, name), ':')
}

// slot writes the value that was just read.
func (w *whole) slot() {
	if v := w.row.Values[0]; w.row.States[0] == Unusable && !w.document {
		w.out = crdt.AppendQuoted(w.out, "("+v.Text()+")")
	} else {
		w.out = appendDocument(w.out, v)
	}
	w.scratch = w.scratch[:0]
}

func (w *whole) timestamp(seconds, nanos int64) {
	if seconds < times.Min/1000 || seconds > times.Max/1000 || nanos < 0 || nanos >= 1e9 {
		w.row.spoil(0, outOfRange)
	} else {
		w.row.set(0, crdt.Text(time.Unix(seconds, nanos).UTC().Format(time.RFC3339Nano)))
	}
}

func (w *whole) avroValue(t *schema.Type, depth int) {
	switch {
	case !w.more(depth):
	case t.Kind == schema.Union:
		if i := w.index(len(t.Branches)); i >= 0 {
			w.avroValue(t.Branches[i], depth+1)
		}
	case t.Logical == schema.VariableDecimal:
		w.variableDecimal(t, 0)
		w.skip(t, depth)
		w.slot()
	case t.Kind == schema.Record:
		w.write("{")
		for i := 0; i < len(t.Fields) && w.err == nil; i++ {
			w.name(t.Fields[i].Name)
			w.avroValue(t.Fields[i].Type, depth+1)
		}
		w.write("}")
	case t.Kind == schema.Array:
		w.write("[")
		for left := int64(0); w.next(&left); {
			w.comma()
			w.avroValue(t.Items, depth+1)
		}
		w.write("]")
	case t.Kind == schema.Map:
		w.write("{")
		for left := int64(0); w.next(&left); {
			w.name(string(w.take(uint64(w.long()))))
			w.avroValue(t.Items, depth+1)
		}
		w.write("}")
	case t.Logical.Instant():
		n, unit := w.long(), t.Logical.Unit().Nanos
		seconds := times.FloorDiv(n, 1e9/unit)
		w.timestamp(seconds, (n-seconds*(1e9/unit))*unit)
		w.slot()
	default:
		w.scalar(&avroPlan{writer: t, reader: t, want: firstSlot, symbols: t.Symbols, units: timeUnits{times: 1, by: 1, state: Present}}, 0)
		w.slot()
	}
}

var firstSlot = new(schema.Want)

// over makes the pass read b from its start. It stays at the end after an error.
func (w *whole) over(b []byte) {
	w.b, w.i = b, 0
	if w.err != nil {
		w.i = len(b)
	}
}

// fieldsOf returns by their numbers the fields that a message has, each with its tag, and as often as it comes.
func (w *whole) fieldsOf(t *schema.Type, message []byte) map[int32][]byte {
	oneofs, chosen := make(map[int32]int), make(map[int]int32)
	for _, f := range t.Fields {
		oneofs[f.Number] = f.Oneof
	}
	found := make(map[int32][]byte)
	for w.over(message); w.i < len(message); {
		start := w.i
		number, wire := w.tag(len(message))
		w.skipField(number, wire)
		oneof, known := oneofs[number]
		if oneof > 0 && chosen[oneof] != number {
			delete(found, chosen[oneof])
			chosen[oneof] = number
		}
		if known {
			found[number] = w.join(found[number], message[start:w.i])
		}
	}
	return found
}

// join returns a followed by b. It copies only if there are both.
func (w *whole) join(a, b []byte) []byte {
	if a == nil {
		return slices.Clip(b)
	}
	w.copied += len(b)
	return append(a, b...)
}

func (w *whole) protoMessage(t *schema.Type, message []byte, depth int) {
	if isValue(t.Logical) {
		w.over(message)
		if p := w.partsOf(len(message)); t.Logical == schema.Timestamp {
			w.timestamp(p.numbers[1], p.numbers[2])
		} else {
			w.messageValue(0, t, &p)
		}
		w.slot()
		return
	}
	found := w.fieldsOf(t, message)
	switch t.Logical {
	case schema.Wrapper, schema.Struct, schema.DynamicList:
		w.protoValue(t.Fields[0].Type, found[t.Fields[0].Number], depth+1)
	case schema.Dynamic:
		if i := slices.IndexFunc(t.Fields, func(f schema.Field) bool { return found[f.Number] != nil && f.Type.Kind != schema.Enum }); i >= 0 {
			w.protoValue(t.Fields[i].Type, found[t.Fields[i].Number], depth+1)
		} else {
			w.write("null")
		}
	default:
		w.write("{")
		for _, f := range t.Fields {
			if w.name(f.Name); f.Optional && found[f.Number] == nil && f.Type.Kind != schema.Array && f.Type.Kind != schema.Map {
				w.write("null")
			} else {
				w.protoValue(f.Type, found[f.Number], depth+1)
			}
		}
		w.write("}")
	}
}

// protoValue writes a field, of which fieldsOf has found all that comes.
func (w *whole) protoValue(t *schema.Type, found []byte, depth int) {
	switch {
	case !w.more(depth):
	case t.Kind == schema.Unknown:
		w.row.spoil(0, holdsOf(t.Kind))
		w.slot()
	case t.Kind == schema.Array:
		w.write("[")
		w.each(t.Items, found, func(value []byte) {
			w.comma()
			w.protoSingle(t.Items, value, depth+1)
		})
		w.write("]")
	case t.Kind == schema.Map:
		w.write("{")
		w.each(t, found, func(entry []byte) { w.protoEntry(t, entry, depth+1) })
		w.write("}")
	default:
		var last []byte
		w.each(t, found, func(value []byte) {
			if t.Kind == schema.Record { // a message that comes again adds to what is there
				value = w.join(last, value)
			}
			last = value
		})
		w.protoSingle(t, last, depth)
	}
}

// each calls f with each value of a field, without its tag and length. It unpacks packs of numbers.
func (w *whole) each(t *schema.Type, found []byte, f func(value []byte)) {
	for want := wireOf(t.Kind); len(found) > 0 && w.err == nil; {
		number, wire, tag := protowire.ConsumeTag(found)
		size := protowire.ConsumeFieldValue(number, wire, found[tag:]) // fieldsOf has checked both
		value := found[tag : tag+size]
		found = found[tag+size:]
		switch wire {
		case protowire.BytesType:
			value, _ = protowire.ConsumeBytes(value)
		case protowire.StartGroupType:
			value, _ = protowire.ConsumeGroup(number, value)
		}
		switch {
		case wire == want, t.Kind == schema.Unknown, t.Kind == schema.Record && wire == protowire.StartGroupType:
			f(value)
		case wire == protowire.BytesType:
			for len(value) > 0 && w.err == nil {
				w.over(value)
				w.skipField(int32(number), want)
				one := value[:w.i]
				value = value[w.i:]
				f(one)
			}
		default:
			w.fail(fmt.Errorf("the Protobuf field %d can't be read: its wire type in the record does not match its type in the schema. Check that the producer uses the same schema", number))
		}
	}
}

// protoEntry writes an entry of a map as a member. A key that is a number or a boolean gets quotes.
func (w *whole) protoEntry(t *schema.Type, entry []byte, depth int) {
	found := w.fieldsOf(t, entry)
	w.comma()
	start := len(w.out)
	w.protoValue(t.Fields[0].Type, found[t.Fields[0].Number], depth)
	if key := string(w.out[start:]); key != "" && key[0] != '"' && key[0] != unusableMark {
		w.out = crdt.AppendQuoted(w.out[:start], key)
	}
	w.write(":")
	w.protoValue(t.Items, found[t.Fields[1].Number], depth)
}

// protoSingle writes one value. Without bytes it is its type's default.
func (w *whole) protoSingle(t *schema.Type, value []byte, depth int) {
	if !w.more(depth) {
		return
	}
	w.over(value)
	switch t.Kind {
	case schema.Record:
		w.protoMessage(t, value, depth)
		return
	case schema.Unknown, schema.Map:
		w.row.spoil(0, holdsOf(t.Kind))
	case schema.String:
		w.text(0, value)
	case schema.Bytes:
		w.bytes(0, value)
	default:
		var bits uint64
		switch {
		case len(value) == 0 && len(t.Numbers) > 0:
			bits = uint64(t.Numbers[0])
		case len(value) > 0 && wireOf(t.Kind) == protowire.VarintType:
			bits = w.uvarint()
		default:
			bits = w.littleEndian(uint64(len(value)))
		}
		w.number(&protoField{want: firstSlot, kind: t.Kind}, bits)
		if i := slices.Index(t.Numbers, int32(bits)); i >= 0 {
			w.row.set(0, crdt.Text(t.Symbols[i]))
		}
	}
	w.slot()
}
