package decode

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/schema"
)

// planMessage reads the wanted fields of a Protobuf message.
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
	value    *schema.Type // the writer's, of a message that stands for one value
	symbols  map[int32]string
	zero     int32 // of an enum

	message *message
	item    *protoField
	entries []*message // of a map, by the wanted members: each has the value as its only field
}

// planMessage finds the wanted fields by their names in the reader's type, and by their numbers in the writer's.
func planMessage(writer, reader *schema.Type, want *schema.Want) *message {
	m := new(message)
	if l := reader.Logical; l == schema.Struct || l == schema.Dynamic || l == schema.DynamicList {
		want = likeJSON(reader, want)
	}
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
			m.misfit = fmt.Errorf("the Protobuf field %s has the number %d in the record's schema, but %d in the job's schema: use the same field number in both", w.Path, moved.Number, r.Number)
		}
		f := planField(m, written, r.Type, w)
		f.number, f.optional = r.Number, r.Optional
		if reader.Logical != schema.Dynamic { // whose fields share a slot
			f.rivals = reader.Rivals(r)
		}
		m.fields = append(m.fields, f)
	}
	return m
}

func planField(m *message, writer, reader *schema.Type, want *schema.Want) *protoField {
	f := &protoField{want: want, slots: want.Slots(), kind: reader.Kind}
	if writer.Kind == schema.Unknown && reader.Name != "" && reader.Answers(writer) {
		writer = reader // clients don't register all imports
	}
	if err := protoMisfit(writer, reader, want); err != nil {
		m.misfit = err
		return &protoField{want: want, kind: schema.Unknown}
	}
	switch reader.Kind {
	case schema.Record:
		f.message = planMessage(writer, reader, want)
		if isValue(reader.Logical) && want.Slot >= 0 {
			f.value = writer
		}
		if reader.Logical == schema.Wrapper && want.Slot >= 0 {
			value := planField(m, writer.Fields[0].Type, reader.Fields[0].Type, &schema.Want{Path: want.Path, Slot: want.Slot})
			value.number = 1
			f.message.fields = append(f.message.fields, value)
		}
	case schema.Array:
		if want.Item != nil && want.Item.Nothing() {
			f.item = planField(m, writer.Items, writer.Items, want.Item)
		} else if want.Item != nil {
			f.item = planField(m, writer.Items, reader.Items, want.Item)
		}
	case schema.Map:
		for i := 0; i < len(want.Members) && reader.ByName() && writer.ByName(); i++ {
			value := planField(m, writer.Items, reader.Items, want.Members[i])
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

// protoMisfit returns why what is wanted of a reader's type can't be read from a writer's, or nil.
func protoMisfit(writer, reader *schema.Type, want *schema.Want) error {
	// The fields of most messages can be read whatever the message as a whole stands for.
	whole := func(t *schema.Type) bool {
		return want.Slot >= 0 || t.Logical == schema.Timestamp || t.Logical == schema.Wrapper
	}
	switch {
	case writer.Kind == schema.Unknown && !want.Nothing():
		return fmt.Errorf("field %s is %s, a Protobuf type which neither the registry nor the job's schema defines: add the type's definition to one of them", want.Path, writer)
	case wireGroup(writer) != wireGroup(reader), writer.Logical != reader.Logical && (whole(writer) || whole(reader)):
		return misfit(want, writer, reader)
	}
	return nil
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
