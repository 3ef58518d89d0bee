package decode

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"golang.org/x/text/encoding"

	"github.com/watershed-db/watershed/crdt"
)

// Delimited decodes CSV records in a Dialect. A record has a field for each column; extra empty
// fields at its end are ignored. Spaces may surround a quoted field or a number.
type Delimited struct {
	dialect Dialect
	columns []Column
	slots   []int  // by column: index among the wanted fields, -1 if not wanted
	numbers []bool // by column: the job computes with it
	decoder *encoding.Decoder
	breaks  bool // there is a line break in the record
	bare    bool // there is no quote in it
	scratch []byte
	wanted  []int    // the columns that have a slot
	ends    []uint32 // of the fields of a simple record
}

// NewDelimited returns a decoder of the wanted columns; numbers says for each whether the job computes with it. It fails
// with ErrColumns if one of them is not a column, or if several have its name.
func NewDelimited(layout Layout, wanted []string, numbers []bool) (*Delimited, error) {
	dialect, columns := layout.Dialect, layout.Columns
	d := &Delimited{dialect: dialect, columns: columns, slots: make([]int, len(columns)), numbers: make([]bool, len(columns))}
	at := make(map[string][]int, len(columns))
	for i, c := range columns {
		at[c.Name], d.slots[i] = append(at[c.Name], i), -1
	}
	for i, name := range wanted {
		switch fits := at[name]; len(fits) {
		case 0:
			return nil, fmt.Errorf("%w: there is no column %q", ErrColumns, name)
		case 1:
			d.slots[fits[0]], d.numbers[fits[0]] = i, numbers[i]
		default:
			return nil, fmt.Errorf("%w: columns %d and %d are both named %q", ErrColumns, fits[0]+1, fits[1]+1, name)
		}
	}
	for c, slot := range d.slots {
		if slot >= 0 {
			d.wanted = append(d.wanted, c)
		}
	}
	d.ends = make([]uint32, len(columns)+8)
	e, err := Encoding(dialect.Encoding)
	if err != nil {
		return nil, err
	}
	if e != nil {
		d.decoder = e.NewDecoder()
	}
	return d, nil
}

// Decode implements Decoder.
func (d *Delimited) Decode(record []byte, row *Row) error {
	if d.decoder != nil && len(record) <= MaxRecord {
		text, err := d.decoder.Bytes(record)
		if err != nil {
			return malformed(0, Flaw("bytes that are not "+d.dialect.Encoding))
		}
		record = text
	}
	if d.simple(record, row) {
		return nil
	}
	return d.scan(record, row)
}

// simple decodes the common case: an ASCII record without quotes, with a field for each column. It reports whether the
// record is such a one.
func (d *Delimited) simple(record []byte, row *Row) bool {
	if !hasVectors || len(record) < 32 || len(record) > MaxRecord || len(d.columns) == 0 {
		return false
	}
	last := len(d.columns) - 1
	if findSeparators(record, d.dialect.separator(), d.ends) != last {
		return false
	}
	d.ends[last] = uint32(len(record))
	row.Reset()
	for _, c := range d.wanted {
		start := uint32(0)
		if c > 0 {
			start = d.ends[c-1] + 1
		}
		d.take(c, d.slots[c], record[start:d.ends[c]], row)
	}
	return true
}

// scan decodes any record in UTF-8.
func (d *Delimited) scan(record []byte, row *Row) error {
	if err := checkText(record); err != nil {
		return err
	}
	row.Reset()
	if n := len(record); n > 0 && record[n-1] == '\n' {
		record = bytes.TrimSuffix(record[:n-1], []byte("\r"))
	}
	d.scratch, d.breaks = d.scratch[:0], bytes.IndexByte(record, '\n') >= 0
	d.bare = bytes.IndexByte(record, '"') < 0
	i := 0
	for c := range d.columns {
		if i > len(record) {
			return fmt.Errorf("%w: %d fields, want %d", ErrMalformed, c, len(d.columns))
		}
		text, next, err := d.field(record, i)
		if err != nil {
			return err
		}
		if slot := d.slots[c]; slot >= 0 {
			d.take(c, slot, text, row)
		}
		i = next
	}
	for ; i <= len(record); i++ {
		if i < len(record) && record[i] != d.dialect.separator() && record[i] != ' ' {
			return fmt.Errorf("%w: more than %d fields", ErrMalformed, len(d.columns))
		}
	}
	return nil
}

func (d *Delimited) take(column, slot int, text []byte, row *Row) {
	if d.dialect.Spaced && column > 0 {
		text = bytes.TrimPrefix(text, []byte{' '})
	}
	if len(text) > 0 && (text[0] == ' ' || text[len(text)-1] == ' ') {
		if t := bytes.Trim(text, " "); len(t) == 0 || t[0] <= '9' && d.isNumber(t) {
			text = t
		}
	}
	if len(text) == 0 || d.dialect.Nulls != nil && slices.Contains(d.dialect.Nulls, string(text)) {
		row.set(slot, crdt.Null())
		return
	}
	if d.numbers[column] && d.dialect.Decimals != nil {
		d.dialect.Decimals.see(text)
	}
	if v, ok := d.value(d.columns[column].Type, text); ok {
		row.set(slot, v)
	} else {
		row.spoil(slot, fmt.Sprintf("%.40q, %s (%s)", text, mistyped, typeNames[d.columns[column].Type]))
	}
}

func (d *Delimited) isNumber(text []byte) bool {
	_, ok := crdt.RawIn(borrow(text), d.dialect.Notation).Spelled()
	return ok
}

// value converts a field's text, which is not empty.
func (d *Delimited) value(t ColumnType, text []byte) (crdt.Value, bool) {
	switch t {
	case TextColumn:
		return crdt.Text(borrow(text)), true
	case IntColumn:
		return d.integer(text)
	case FloatColumn:
		return d.float(text)
	case BoolColumn:
		return boolean(text)
	}
	return crdt.RawIn(borrow(text), d.dialect.Notation), true
}

var typeNames = [...]string{IntColumn: "int", FloatColumn: "float", BoolColumn: "bool"}

func (d *Delimited) integer(text []byte) (crdt.Value, bool) {
	raw := crdt.RawIn(borrow(text), d.dialect.Notation)
	v, ok := raw.Spelled()
	if !ok || v.Kind() != crdt.KindFloat {
		return v, ok
	}
	// 1.23457E+11 is what a spreadsheet has left of a long id, and 1.000 may be a thousand.
	fraction := len(text) - 1 - bytes.LastIndexAny(text, ".,")
	if bytes.ContainsAny(text, "eE") || (fraction == 3 && d.dialect.separator() != ',') {
		return v, false
	}
	v, ok = raw.AsDecimal()
	v = v.Canonical()
	return v, ok && v.Kind() == crdt.KindInt
}

func (d *Delimited) float(text []byte) (crdt.Value, bool) {
	v, ok := crdt.RawIn(borrow(text), d.dialect.Notation).Spelled()
	switch {
	case ok && v.Kind() == crdt.KindInt:
		return crdt.Float(float64(v.Int())), true
	case ok && v.Kind() == crdt.KindBig:
		return parseFloat([]byte(v.Text()))
	}
	return v, ok
}

// boolean takes what programs write into a column that is declared to be true or false.
func boolean(text []byte) (crdt.Value, bool) {
	switch string(bytes.ToLower(text)) {
	case "true", "t", "yes", "y", "1":
		return crdt.Bool(true), true
	case "false", "f", "no", "n", "0":
		return crdt.Bool(false), true
	}
	return crdt.Null(), false
}

// field cuts the field at i. next is where the one after it begins; past the end of b if this was the last.
func (d *Delimited) field(b []byte, i int) (text []byte, next int, err error) {
	separator := d.dialect.separator()
	if i == len(b) || b[i] != '"' && b[i] != ' ' {
		return d.plain(b, i, separator)
	}
	start := i
	for i < len(b) && b[i] == ' ' {
		i++
	}
	if i == len(b) || b[i] != '"' {
		return d.plain(b, start, separator)
	}
	i++
	begin, from := i, len(d.scratch)
	for {
		end := d.special(b, i)
		if end == len(b) {
			return nil, 0, malformed(start, OpenQuote)
		}
		if b[end] != '"' || end+1 < len(b) && b[end+1] == '"' { // an escape, or a quote that is written twice
			if end+1 == len(b) {
				return nil, 0, malformed(start, OpenQuote)
			}
			d.scratch = append(append(d.scratch, b[i:end]...), b[end+1])
			i = end + 2
			continue
		}
		next := end + 1
		for next < len(b) && b[next] == ' ' {
			next++
		}
		if next < len(b) && b[next] != separator {
			if !d.dialect.Loose {
				return nil, 0, malformed(end+1, AfterQuote)
			}
			d.scratch = append(d.scratch, b[i:end+1]...)
			i = end + 1
			continue
		}
		if len(d.scratch) == from && i == begin {
			return b[i:end], next + 1, nil
		}
		d.scratch = append(d.scratch, b[i:end]...)
		return d.scratch[from:], next + 1, nil
	}
}

// special returns where the next quote or escape character stands, len(b) if there is none.
func (d *Delimited) special(b []byte, i int) int {
	if d.dialect.Escape == 0 {
		if k := bytes.IndexByte(b[i:], '"'); k >= 0 {
			return i + k
		}
		return len(b)
	}
	for i < len(b) && b[i] != '"' && b[i] != d.dialect.Escape {
		i++
	}
	return i
}

// shortField returns where the separator stands among the first sixteen bytes, or 16 where there is none or b is shorter: most fields end there,
// and so many bytes cost less than a call.
func shortField(b []byte, separator byte) int {
	if len(b) < 16 {
		return 16
	}
	s := uint64(separator) * ones
	low, high := binary.LittleEndian.Uint64(b)^s, binary.LittleEndian.Uint64(b[8:])^s
	return firstOf((low-ones)&^low&highs, (high-ones)&^high&highs)
}

// plain cuts a field without quotes around it.
func (d *Delimited) plain(b []byte, i int, separator byte) (text []byte, next int, err error) {
	end := i + shortField(b[i:], separator)
	if end == i+16 {
		end = len(b)
		if k := bytes.IndexByte(b[i:], separator); k >= 0 {
			end = i + k
		}
	}
	if !d.dialect.Loose && !d.bare {
		if k := bytes.IndexByte(b[i:end], '"'); k >= 0 {
			return nil, 0, malformed(i+k, StrayQuote)
		}
	}
	if d.breaks && bytes.IndexByte(b[i:end], '\n') >= 0 {
		return nil, 0, malformed(i, "a line break inside a field without quotes")
	}
	return b[i:end], end + 1, nil
}
