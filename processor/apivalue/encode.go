package apivalue

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
)

// The numbers of a Value's fields.
const (
	intField   = 2
	floatField = 3
	textField  = 4
)

// AppendField appends the encoding of Of(v) as a field of another message. The usual values allocate nothing.
func AppendField(b []byte, field protowire.Number, v crdt.Value) ([]byte, error) {
	b = protowire.AppendTag(b, field, protowire.BytesType)
	start := len(b)
	var err error
	switch v.Kind() {
	case crdt.KindNull:
	case crdt.KindInt:
		b = protowire.AppendTag(b, intField, protowire.VarintType)
		b = protowire.AppendVarint(b, protowire.EncodeZigZag(v.Int()))
	case crdt.KindFloat:
		b = protowire.AppendTag(b, floatField, protowire.Fixed64Type)
		b = protowire.AppendFixed64(b, math.Float64bits(v.Float()))
	case crdt.KindText:
		b = protowire.AppendTag(b, textField, protowire.BytesType)
		b = protowire.AppendString(b, v.Text())
	default:
		b, err = proto.MarshalOptions{}.MarshalAppend(b, Of(v))
		if err != nil {
			return nil, err
		}
	}
	var length [10]byte
	return slices.Insert(b, start, protowire.AppendVarint(length[:0], uint64(len(b)-start))...), nil
}
