package input

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// NewDecoder returns the decoder of an input's records.
func NewDecoder(in *plan.Input, layout decode.Layout) (decode.Decoder, error) {
	if in.Format == recordformat.CSV {
		return NewCSV(in, layout, lists.Map(in.Fields, func(f plan.Field) string { return f.Name }))
	}
	d, err := NewJSON(in, lists.Map(in.Fields, func(f plan.Field) []string { return strings.Split(f.Name, ".") }))
	if err != nil {
		return nil, err
	}
	d.KeepDigits(DigitSlots(in, func(field int) int { return field }))
	return d, nil
}

// NewCSV returns the decoder of some columns.
func NewCSV(in *plan.Input, layout decode.Layout, names []string) (decode.Decoder, error) {
	return decode.NewDelimited(layout, names, lists.Map(names, func(name string) bool {
		return slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Name == name && (f.Number || f.Type == plan.Decimal) })
	}))
}

// NewJSON returns the decoder of some paths in a value of JSON.
func NewJSON(in *plan.Input, paths [][]string) (decode.DigitKeeper, error) {
	if whole := in.Reading.Whole; whole != "" {
		return decode.Verbatim{Slot: slices.IndexFunc(paths, func(p []string) bool { return strings.Join(p, ".") == whole })}, nil
	}
	d, err := newUnframedJSON(in, paths)
	if reader := in.Reading.As.Value; reader != "" {
		foreign := decode.NewForeign(d, reader, in.Reading.As.Instants, foreignColumns(in, paths))
		foreign.Wanted = paths
		d = foreign
	}
	if in.Reading.As.Required {
		d = decode.Required{DigitKeeper: d, Columns: columnsOfValue(&in.Reading)}
	}
	if in.Reading.Framed {
		d = decode.Framed{DigitKeeper: d}
	}
	return d, err
}

func newUnframedJSON(in *plan.Input, paths [][]string) (decode.DigitKeeper, error) {
	if in.Connect && slices.ContainsFunc(paths, func(p []string) bool { return len(p) > 1 && p[0] == Payload && p[1] != plan.OpPath[0] }) {
		d, err := decode.NewConnect(paths)
		d.Exact, d.LongScales = in.KeepsDecimals, in.OfDatabase
		return d, err
	}
	return decode.NewJSON(paths)
}

// DigitSlots returns the slots of a decoder that must keep the digits of JSON's numbers.
func DigitSlots(in *plan.Input, slotOf func(field int) int) (slots []int) {
	for i, f := range in.Fields {
		if (f.Exact || f.Type == plan.Decimal || f.Type == plan.Integer) && slotOf(i) >= 0 {
			slots = append(slots, slotOf(i))
		}
	}
	return slots
}

// Payload is the member in which Kafka Connect puts a record beside its schema.
const Payload = "payload"

// NewBinary returns the decoder of some paths in a value of Avro or Protobuf.
func NewBinary(in *plan.Input, layout decode.Layout, paths [][]string) (*decode.Binary, error) {
	e := in.Encoding
	schemas := decode.Schemas{Format: e.Format, Reader: e.Type, Writer: layout.Writer, Writers: layout.Writers, JSON: e.JSON, Connect: in.Connect,
		Noted: layout.Noted, Exact: in.KeepsDecimals, SignedZeros: in.Reading.As.SignedZeros}
	if schemas.Writer == nil && !e.Confluent {
		schemas.Writer = e.Type
	}
	return decode.NewBinary(schemas, paths)
}
