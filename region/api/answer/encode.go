package answer

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The numbers of a Row's fields, and of the only field of Rows.
const (
	startField      = 1
	endField        = 2
	keyField        = 3
	valuesField     = 4
	revisionField   = 5
	completeField   = 6
	shardField      = 7
	generationField = 9

	rowsField = 1
)

// AppendRow appends the encoding of what Row returns. Scans use it because a message is a dozen objects, and collecting those
// of many scans takes the cores from writers.
func AppendRow(b []byte, r *rows.Row, id uint32, generation string) (_ []byte, err error) {
	if !r.Global() {
		b = appendNumber(b, startField, protowire.EncodeZigZag(r.Start))
		b = appendNumber(b, endField, protowire.EncodeZigZag(r.End))
	}
	for _, v := range r.KeyValues {
		if b, err = apivalue.AppendField(b, keyField, v); err != nil {
			return nil, err
		}
	}
	for _, v := range r.Values {
		if b, err = apivalue.AppendField(b, valuesField, v); err != nil {
			return nil, err
		}
	}
	b = appendNumber(b, revisionField, r.Revision)
	b = appendNumber(b, completeField, protowire.EncodeBool(r.Complete))
	b = appendNumber(b, shardField, uint64(id))
	if generation != "" {
		b = protowire.AppendTag(b, generationField, protowire.BytesType)
		b = protowire.AppendString(b, generation)
	}
	return b, nil
}

func appendNumber(b []byte, field protowire.Number, n uint64) []byte {
	b = protowire.AppendTag(b, field, protowire.VarintType)
	return protowire.AppendVarint(b, n)
}

// WindowOf returns the window of an encoded row. A global one has all of time.
func WindowOf(row []byte) (start, end int64, err error) {
	start = crdt.MinTime
	end = crdt.MaxTime
	for len(row) > 0 {
		field, _, size := protowire.ConsumeField(row)
		if size < 0 {
			return 0, 0, protowire.ParseError(size)
		}
		number, _ := protowire.ConsumeVarint(row[protowire.SizeTag(field):])
		switch field {
		case startField:
			start = protowire.DecodeZigZag(number)
		case endField:
			end = protowire.DecodeZigZag(number)
		}
		row = row[size:]
	}
	return start, end, nil
}

// Batch gathers encoded rows for one message. The zero batch is empty.
type Batch struct {
	Page
	Rows    int
	encoded []byte
}

// AddRow copies a row that AppendRow has encoded.
func (b *Batch) AddRow(row []byte) {
	b.encoded = protowire.AppendTag(b.encoded, rowsField, protowire.BytesType)
	b.encoded = protowire.AppendBytes(b.encoded, row)
	b.Bytes += len(row)
	b.Rows++
}

// Take empties the batch. The message holds its rows as bytes, so only its receiver sees them.
func (b *Batch) Take() *watershedv1.Rows {
	m := new(watershedv1.Rows)
	m.ProtoReflect().SetUnknown(b.encoded)
	*b = Batch{encoded: make([]byte, 0, min(cap(b.encoded), PageBytes))}
	return m
}
