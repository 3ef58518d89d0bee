package sheet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// Bounds of one record's output.
const (
	MaxRows      = 10_000
	MaxRowsBytes = 1 << 20
	maxReason    = 200
)

// ErrShape is returned for a malformed answer: one that does not say which rows each record produced.
var ErrShape = errors.New("the UDF's response does not match the batch of records that it was sent")

// Refusal says that a function rejected a record as invalid.
type Refusal struct {
	Record uint32
	Reason string
	// Doubtful says that the cause may be outside the record.
	Doubtful bool
}

// Answer is a function's result for a batch of records.
type Answer struct {
	rows     *Sheet
	ends     []int32        // by record: where its rows end
	refusals map[int]string // by record
	doubtful []int          // the records whose refusals are, in order
	bytes    int            // of the rows' values
}

// NewAnswer checks an answer for the given number of records. columns hold all their rows, concatenated. rows holds how
// many each record produced, and is empty if each produced one. It fails with ErrShape. A record with an invalid value
// counts as refused.
func NewAnswer(gives []Field, records int, columns []Column, rows []uint32, refusals []Refusal) (*Answer, error) {
	a := &Answer{rows: &Sheet{Fields: gives, Columns: columns}, refusals: make(map[int]string)}
	a.ends = make([]int32, 0, records)
	if rows == nil {
		for i := range records {
			a.ends = append(a.ends, int32(i+1))
		}
		a.rows.Rows = records
	}
	for _, n := range rows {
		a.rows.Rows += int(n)
		if a.rows.Rows > math.MaxInt32 {
			return nil, fmt.Errorf("%w: the response exceeds the maximum number of rows for a batch, %d: make the UDF return fewer rows", ErrShape, math.MaxInt32)
		}
		a.ends = append(a.ends, int32(a.rows.Rows))
	}
	if len(a.ends) != records || len(columns) != len(gives) {
		return nil, fmt.Errorf("%w: the response has %d records and %d columns; want %d records and %d columns. This is a bug in the UDF server", ErrShape, len(a.ends), len(columns), records, len(gives))
	}
	for i := range columns {
		if wrong := columns[i].check(gives[i].Type, a.rows.Rows); wrong != "" {
			return nil, fmt.Errorf("%w: %s has %s", ErrShape, gives[i].Name, wrong)
		}
	}
	for i, r := range refusals {
		record := int(r.Record)
		if record >= records || i > 0 && r.Record <= refusals[i-1].Record || a.count(record) > 0 {
			return nil, fmt.Errorf("%w: the response rejects record %d, which is out of range, is out of order, or also has output rows; this is a bug in the UDF server", ErrShape, record)
		}
		reason := strings.ToValidUTF8(r.Reason[:min(len(r.Reason), maxReason)], "")
		a.refusals[record] = "the function refused it: " + reason
		if r.Doubtful {
			a.doubtful = append(a.doubtful, record)
		}
	}
	a.checkRows()
	return a, nil
}

func (a *Answer) count(record int) int {
	from, to := a.Rows(record)
	return to - from
}

// checkRows refuses records whose output is too large or has an invalid value.
func (a *Answer) checkRows() {
	record := 0
	refuse := func(row int, format string, args ...any) {
		for int(a.ends[record]) <= row {
			record++
		}
		if _, known := a.refusals[record]; !known {
			a.refusals[record] = fmt.Sprintf(format, args...)
		}
	}
	for i, c := range a.rows.Columns {
		record = 0
		for row, f := range c.Floats {
			if math.IsNaN(f) || math.IsInf(f, 0) {
				refuse(row, "the function gave %v for %s, which is no number", f, a.rows.Fields[i].Name)
			}
		}
		record = 0
		a.bytes += 8 * a.rows.Rows
		for row, s := range c.Texts {
			a.bytes += len(s)
			if !utf8.ValidString(s) {
				refuse(row, "the function gave a text for %s that is not UTF-8", a.rows.Fields[i].Name)
			}
		}
	}
	if a.rows.Rows > MaxRows || a.bytes > MaxRowsBytes {
		a.checkSizes()
	}
}

// checkSizes refuses records whose output is too large.
func (a *Answer) checkSizes() {
	for record := range a.ends {
		from, to := a.Rows(record)
		if to-from > MaxRows {
			a.refusals[record] = fmt.Sprintf("the function gave %d rows, more than %d", to-from, MaxRows)
		}
		size := 0
		for i := range a.rows.Columns {
			size += 8 * (to - from)
			texts := a.rows.Columns[i].Texts
			for _, s := range texts[min(from, len(texts)):min(to, len(texts))] {
				size += len(s)
			}
		}
		if size > MaxRowsBytes {
			a.refusals[record] = fmt.Sprintf("the function gave %d bytes, more than %d", size, MaxRowsBytes)
		}
	}
}

// Records returns the number of records that were answered.
func (a *Answer) Records() int { return len(a.ends) }

// Refusals returns the number of records that were refused.
func (a *Answer) Refusals() int { return len(a.refusals) }

// Size returns the approximate size of the values in bytes, and the number of rows.
func (a *Answer) Size() (bytes, rows int) { return a.bytes, a.rows.Rows }

// Rows returns which rows a record produced.
func (a *Answer) Rows(record int) (from, to int) {
	if record > 0 {
		from = int(a.ends[record-1])
	}
	return from, int(a.ends[record])
}

// Refused returns why a record was refused, or nothing.
func (a *Answer) Refused(record int) string { return a.refusals[record] }

// Doubtful returns the records whose refusals may have a cause outside them, in order. The caller must not change the list.
func (a *Answer) Doubtful() []int { return a.doubtful }

// Value returns a value of a row. Its text aliases the answer.
func (a *Answer) Value(row, column int) crdt.Value { return a.rows.Value(row, column) }

// Hash returns the hash of a record's result: its rows, or the fact that it was refused, ignoring the reason.
func (a *Answer) Hash(record int, scratch []byte) (crdt.Hash, []byte) {
	b := scratch[:0]
	if a.refusals[record] != "" {
		b = append(b, 0)
	} else {
		from, to := a.Rows(record)
		b = binary.AppendUvarint(b, uint64(to-from)+1)
		for row := from; row < to; row++ {
			for column := range a.rows.Fields {
				b = a.Value(row, column).AppendKey(b)
			}
		}
	}
	return xxh3.Hash128(b).Bytes(), b
}

// Show describes a record's result, for messages.
func (a *Answer) Show(record int) string {
	if r := a.refusals[record]; r != "" {
		return r
	}
	from, to := a.Rows(record)
	if from == to {
		return "nothing"
	}
	var b strings.Builder
	for row := from; row < to && b.Len() < 2*maxReason; row++ {
		if row > from {
			b.WriteString(", ")
		}
		b.WriteByte('{')
		for i, f := range a.rows.Fields {
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString(f.Name + ": ")
			b.Write(a.Value(row, i).AppendJSON(nil))
		}
		b.WriteByte('}')
	}
	return strings.ToValidUTF8(b.String()[:min(b.Len(), 2*maxReason)], "")
}

// Join concatenates the answers to several batches, which must all have the same fields.
func Join(parts []*Answer) *Answer {
	out := &Answer{rows: New(parts[0].rows.Fields), refusals: make(map[int]string)}
	row := make([]crdt.Value, len(out.rows.Fields))
	for _, a := range parts {
		for record, reason := range a.refusals {
			out.refusals[len(out.ends)+record] = reason
		}
		for _, record := range a.doubtful {
			out.doubtful = append(out.doubtful, len(out.ends)+record)
		}
		out.bytes += a.bytes
		start := out.rows.Rows
		for r := range a.rows.Rows {
			for i := range row {
				row[i] = a.Value(r, i)
			}
			out.rows.Append(row)
		}
		for _, end := range a.ends {
			out.ends = append(out.ends, int32(start)+end)
		}
	}
	return out
}

// Amend returns the answer with what the function said when it was asked again about the Doubtful records.
func (a *Answer) Amend(again *Answer) *Answer {
	out := &Answer{rows: New(a.rows.Fields), refusals: make(map[int]string), bytes: a.bytes + again.bytes}
	row, asked := make([]crdt.Value, len(out.rows.Fields)), 0
	for record := range a.ends {
		from, at := a, record
		if asked < len(a.doubtful) && a.doubtful[asked] == record {
			from, at, asked = again, asked, asked+1
		}
		for r, end := from.Rows(at); r < end; r++ {
			for i := range row {
				row[i] = from.Value(r, i)
			}
			out.rows.Append(row)
		}
		out.ends = append(out.ends, int32(out.rows.Rows))
		if why := from.Refused(at); why != "" {
			out.refusals[record] = why
		}
	}
	for _, at := range again.doubtful {
		out.doubtful = append(out.doubtful, a.doubtful[at])
	}
	return out
}

// Fault is an error that is about one record of a sheet.
type Fault struct {
	Record int
	What   string
	// Proved says that the record has crashed several fresh processes, each of which had just answered another record.
	Proved bool
}

// Error implements error.
func (f *Fault) Error() string { return f.What }
