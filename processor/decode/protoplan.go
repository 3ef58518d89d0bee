package decode

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/keyspace/mutant"
	"github.com/watershed-db/watershed/processor/schema"
)

// message reads the wanted fields of a Protobuf message.
type message struct {
	fields  []*protoField
	misfit  error // a record that has this message is invalid
	entered bool  // in the record at hand: when a message comes again, it adds to what is there
}

// protoField reads one field of a message, or the elements of a repeated one.
type protoField struct {
	number   int32
	rivals   []int32 // fields that unset this one
	want     *schema.Want
	slots    []int       // all that it fills
	kind     schema.Kind // Unknown: it is stepped over
	optional bool
	instant  bool
	symbols  map[int32]string
	zero     int32 // of an enum

	message *message
	item    *protoField
	entries []*message // of a map, by the wanted members: each has the value as its only field
}

// planMessage finds the wanted fields by their names in the reader's type, and by their numbers in the writer's.
func planMessage(writer, reader *schema.Type, want *schema.Want) *message {
	m := new(message)
	for _, w := range want.Members {
		r := reader.Field(w.Name)
		if r == nil {
			continue
		}
		written := r.Type // a field that the writer lacks is never set
		if i := slices.IndexFunc(writer.Fields, func(f schema.Field) bool { return f.Number == r.Number }); i >= 0 {
			written = writer.Fields[i].Type
		}
		if moved := writer.Field(r.Name); moved != nil && moved.Number != r.Number {
			m.misfit = fmt.Errorf("field %s has the number %d, and in the job's schema %d", w.Path, moved.Number, r.Number)
		}
		f := m.planField(written, r.Type, w)
		f.number, f.optional, f.rivals = r.Number, r.Optional, reader.Rivals(r)
		m.fields = append(m.fields, f)
	}
	return m
}

func (m *message) planField(writer, reader *schema.Type, want *schema.Want) *protoField {
	f := &protoField{want: want, slots: want.Slots(), kind: reader.Kind}
	if wireGroup(writer) != wireGroup(reader) || writer.Logical != reader.Logical {
		if !mutant.On("misfit-is-read") {
			m.misfit = misfit(want, writer, reader)
		}
		return &protoField{want: want, kind: schema.Unknown}
	}
	switch reader.Kind {
	case schema.Record:
		f.message = planMessage(writer, reader, want)
		f.instant = reader.Logical == schema.Timestamp && want.Slot >= 0
		if reader.Logical == schema.Wrapper && want.Slot >= 0 {
			value := m.planField(writer.Fields[0].Type, reader.Fields[0].Type, &schema.Want{Path: want.Path, Slot: want.Slot})
			value.number = 1
			f.message.fields = append(f.message.fields, value)
		}
	case schema.Array:
		if want.Item != nil {
			f.item = m.planField(writer.Items, reader.Items, want.Item)
		}
	case schema.Map:
		for i := 0; i < len(want.Members) && reader.ByName() && writer.ByName(); i++ {
			value := m.planField(writer.Items, reader.Items, want.Members[i])
			value.number, value.optional = 2, reader.Items.Kind == schema.Record
			f.entries = append(f.entries, &message{fields: []*protoField{value}})
		}
	case schema.Enum:
		f.symbols = make(map[int32]string)
		for _, t := range []*schema.Type{writer, reader} { // the job's names come first, and of these the first
			for i, number := range slices.Backward(t.Numbers) {
				f.symbols[number] = t.Symbols[i]
			}
		}
		if len(reader.Numbers) > 0 {
			f.zero = reader.Numbers[0]
		}
	case schema.Bool, schema.String, schema.Bytes:
	default:
		if writer.Kind != schema.Enum && writer.Kind != schema.Bool {
			f.kind = writer.Kind // a number keeps its size and sign
		}
	}
	return f
}

// wireGroup returns one kind for all types that Protobuf lets a field change between.
func wireGroup(t *schema.Type) schema.Kind {
	switch t.Kind {
	case schema.Int, schema.Uint32, schema.Uint64, schema.Bool, schema.Enum:
		return schema.Long
	case schema.Sint32:
		return schema.Sint64
	case schema.Sfixed32:
		return schema.Fixed32
	case schema.Sfixed64:
		return schema.Fixed64
	case schema.Bytes:
		return schema.String
	}
	return t.Kind
}
