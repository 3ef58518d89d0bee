package fold

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Row is a row that a fold produced. Key, Time and Number identify it.
type Row struct {
	Key    []byte // encoded
	Time   int64  // the place of the event that produced it, or the time of the timer
	Number uint32 // among the key's rows of that time, from 0
	Values []byte // by crdt.AppendValues
	// Refusal says that the fold did not produce the row: it reports an error, and is a row of plan.Plan.Refusals.
	Refusal bool
}

// maxValues bounds a row's Values: an encoded value takes up to 11 bytes where MaxGiven counts 8.
const maxValues = MaxGiven + 3*job.MaxProcessFields

// Size returns the row's approximate size in bytes, never less than its encoded size.
func (r *Row) Size() int { return len(r.Key) + len(r.Values) + 25 }

// CompareRows orders rows by time, key and number.
func CompareRows(a, b Row) int {
	return cmp.Or(cmp.Compare(a.Time, b.Time), bytes.Compare(a.Key, b.Key), cmp.Compare(a.Number, b.Number))
}

// Append appends the encoding.
func (r Row) Append(b []byte) []byte {
	b = binary.AppendVarint(wire.AppendBytes(b, r.Key), r.Time)
	return wire.AppendBool(wire.AppendBytes(binary.AppendUvarint(b, uint64(r.Number)), r.Values), r.Refusal)
}

// ReadRow decodes what Append wrote. The row shares the reader's bytes.
func ReadRow(r *wire.Reader) Row {
	return Row{r.Bytes(keyspace.MaxUserKey), r.Varint(), r.Uint32(), r.Bytes(maxValues), r.Bool()}
}

// RefusalRows returns a row for each of the key's refusals.
func (w *Work) RefusalRows() []Row {
	rows := make([]Row, len(w.Refusals))
	for i, r := range w.Refusals {
		source, offset, timer := crdt.Null(), crdt.Null(), crdt.Text(r.Timer)
		if r.Event != nil {
			source, offset, timer = crdt.Text(r.Event.Source.String()), crdt.Int(r.Event.Offset), crdt.Null()
		}
		rows[i] = Row{Key: w.Key, Time: r.Time, Values: crdt.AppendValues(nil, source, offset, timer, crdt.Text(r.Reason)), Refusal: true}
		if i > 0 && rows[i-1].Time == r.Time {
			rows[i].Number = rows[i-1].Number + 1
		}
	}
	return rows
}

// Decode returns the row as a job prints and sends it.
func (r *Row) Decode(j *plan.Plan) (rows.Row, error) {
	f := j.Fold
	key, err := j.Last().DecodeKey(r.Key)
	if err != nil {
		return rows.Row{}, fmt.Errorf("decode the key of a stateful UDF's output row: %w", err)
	}
	values, err := crdt.DecodeValues(append(make([]crdt.Value, 0, 1+len(f.Gives)), crdt.Int(int64(r.Number))), r.Values)
	if err == nil && len(values) != 1+len(f.Gives) {
		err = fmt.Errorf("%w: %d values", crdt.ErrEncoding, len(values)-1)
	}
	if err != nil {
		return rows.Row{}, fmt.Errorf("decode the values of a stateful UDF's output row: %w", err)
	}
	return rows.Row{Start: r.Time, End: r.Time, Key: r.Key, KeyValues: key, Values: values, Revision: 1, Complete: true}, nil
}
