// Package sheet holds what travels between a worker and user functions: records as columns of typed values, and answers to them,
// checked and hashed. It is pure.
package sheet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// MaxBatch is the most records sent to a function in one message. Staying within it avoids a copy.
const MaxBatch = 4000

// Type is the type of a column.
type Type uint8

// The types.
const (
	Text Type = iota + 1
	Int
	Float
	Bool
	Bytes // only processors support it so far: no record has such a field
)

// String returns the type's name in a job file.
func (t Type) String() string {
	if names := [...]string{"unknown", "text", "int", "float", "bool", "bytes"}; int(t) < len(names) {
		return names[t]
	}
	return "unknown"
}

// Field is the name and type of a column.
type Field struct {
	Name string
	Type Type
}

// String returns the field as it is written in a job file.
func (f Field) String() string { return f.Name + ": " + f.Type.String() }

// Show returns fields as they are written in a job file.
func Show(fields []Field) string {
	list := make([]string, len(fields))
	for i, f := range fields {
		list[i] = f.String()
	}
	return "{" + strings.Join(list, ", ") + "}"
}

// Column holds one value for each row, in the list of its type. A null is stored as 0, false or "".
type Column struct {
	Texts  []string
	Ints   []int64
	Floats []float64
	Bools  []bool
	Nulls  []uint32 // the rows that are null, rising
}

// Sheet is a table of typed values.
type Sheet struct {
	Fields  []Field
	Rows    int
	Columns []Column // by Fields
	// Answered, if set, is told by a call that asks in several batches how many rows have their answer so far.
	Answered func(rows int)
	bytes    int
}

// New returns an empty sheet.
func New(fields []Field) *Sheet { return &Sheet{Fields: fields, Columns: make([]Column, len(fields))} }

// NewFor returns an empty sheet with room for the given number of rows. Growing it instead would leave twice their size as
// garbage.
func NewFor(fields []Field, rows int) *Sheet {
	s := New(fields)
	for i, f := range fields {
		switch c := &s.Columns[i]; f.Type {
		case Text:
			c.Texts = make([]string, 0, rows)
		case Int:
			c.Ints = make([]int64, 0, rows)
		case Float:
			c.Floats = make([]float64, 0, rows)
		}
	}
	return s
}

// Reset empties the sheet, and keeps its memory for the next rows.
func (s *Sheet) Reset() {
	for i := range s.Columns {
		c := &s.Columns[i]
		clear(c.Texts)
		*c = Column{c.Texts[:0], c.Ints[:0], c.Floats[:0], c.Bools[:0], c.Nulls[:0]}
	}
	s.Rows, s.bytes = 0, 0
}

// Size returns the sheet's approximate size on the wire, in bytes.
func (s *Sheet) Size() int { return s.bytes }

// Append adds a row. Each value must be null or of its field's type; its text must not be a buffer that is reused.
func (s *Sheet) Append(row []crdt.Value) {
	for i := range s.Columns {
		c, v := &s.Columns[i], row[i]
		if v.IsNull() {
			c.Nulls = append(c.Nulls, uint32(s.Rows))
		}
		switch s.Fields[i].Type {
		case Text:
			c.Texts = append(c.Texts, v.Text())
			s.bytes += len(v.Text()) + 2
		case Int:
			c.Ints = append(c.Ints, v.Int())
			s.bytes += 8
		case Float:
			c.Floats = append(c.Floats, v.Float())
			s.bytes += 8
		case Bool:
			c.Bools = append(c.Bools, v.Bool())
			s.bytes++
		}
	}
	s.Rows++
}

// Value returns the value of a row in a column. Its text aliases the sheet.
func (s *Sheet) Value(row, column int) crdt.Value {
	c := &s.Columns[column]
	if len(c.Nulls) > 0 {
		if _, null := slices.BinarySearch(c.Nulls, uint32(row)); null {
			return crdt.Null()
		}
	}
	switch s.Fields[column].Type {
	case Text:
		return crdt.Text(c.Texts[row])
	case Int:
		return crdt.Int(c.Ints[row])
	case Float:
		return crdt.Float(c.Floats[row])
	}
	return crdt.Bool(c.Bools[row])
}

// Pick returns a sheet of some of the rows, in the order given.
func (s *Sheet) Pick(rows []int) *Sheet {
	out, row := NewFor(s.Fields, len(rows)), make([]crdt.Value, len(s.Fields))
	for _, r := range rows {
		for i := range row {
			row[i] = s.Value(r, i)
		}
		out.Append(row)
	}
	return out
}

// Copy returns a sheet of one of the rows that shares no bytes with s.
func (s *Sheet) Copy(row int) *Sheet {
	out, values := New(s.Fields), make([]crdt.Value, len(s.Fields))
	for i := range values {
		values[i] = s.Value(row, i).Clone()
	}
	out.Append(values)
	return out
}

// check validates a column's shape.
func (c *Column) check(t Type, rows int) string {
	lengths := [...]int{Text: len(c.Texts), Int: len(c.Ints), Float: len(c.Floats), Bool: len(c.Bools)}
	for other, n := range lengths {
		switch {
		case Type(other) == t && n != rows:
			return fmt.Sprintf("%d values of type %s for %d rows", n, t, rows)
		case Type(other) != t && n > 0:
			return fmt.Sprintf("values of type %s, not %s", Type(other), t)
		}
	}
	for i, n := range c.Nulls {
		if int(n) >= rows || i > 0 && n <= c.Nulls[i-1] {
			return "a list of nulls that is out of order or out of range"
		}
	}
	return ""
}
