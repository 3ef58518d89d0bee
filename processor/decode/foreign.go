package decode

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
)

// Foreign decodes JSON as another engine does. It writes each record anew with the names and values that the engine finds in it, and null
// where that finds none, and has an ordinary decoder read the result. What only the engine can hold, such as NaN, stays as it is, and so does
// not fit its column.
type Foreign struct {
	DigitKeeper
	// Wanted are the paths that the DigitKeeper reads. Those that become null get the state Misfit.
	Wanted [][]string

	path     []string // of the member that is being written
	misfits  []int    // among Wanted
	reader   recordformat.Reader
	instants recordformat.Instants
	columns  recordformat.Declared
	syntax   JSON // wants no field
	noRow    Row
	out      []byte
	found    []Document // a stack, with the value or nil for each member that the open objects declare
}

// NewForeign returns a decoder that gives inner the records of some columns, as a reader takes them.
func NewForeign(inner DigitKeeper, reader recordformat.Reader, instants recordformat.Instants, columns []recordformat.Declared) *Foreign {
	return &Foreign{DigitKeeper: inner, reader: reader, instants: instants, columns: recordformat.Declared{Type: recordformat.Columns, Parts: columns}}
}

// Decode implements Decoder.
func (f *Foreign) Decode(record []byte, row *Row) error {
	if err := f.syntax.Decode(record, &f.noRow); err != nil {
		return err
	}
	f.out, f.misfits = f.out[:0], f.misfits[:0]
	f.object(bytes.TrimSpace(record), &f.columns)
	err := f.DigitKeeper.Decode(f.out, row)
	for _, slot := range f.misfits {
		if row.States[slot] == Present && row.Values[slot].IsNull() {
			row.States[slot] = Misfit
		}
	}
	return err
}

func (f *Foreign) keep(d Document) bool {
	f.out = append(f.out, d...)
	return true
}

func (f *Foreign) write(v crdt.Value) bool {
	f.out = v.AppendJSON(f.out)
	return !v.IsNull()
}

// begin begins an element, or a member if it has a name.
func (f *Foreign) begin(name crdt.Value) {
	if last := f.out[len(f.out)-1]; last != '{' && last != '[' {
		f.out = append(f.out, ',')
	}
	if !name.IsNull() {
		f.out = append(name.AppendJSON(f.out), ':')
	}
}

// part writes a value, or null if it does not fit. It reports whether what holds the part still fits: RisingWave gives up the whole column.
func (f *Foreign) part(d Document, t *recordformat.Declared) bool {
	start := len(f.out)
	if start > MaxRecord || f.value(d, t) { // the decoder refuses a record that has grown too long
		return true
	}
	f.out = append(f.out[:start], "null"...)
	if slot := slices.IndexFunc(f.Wanted, func(p []string) bool { return slices.Equal(p, f.path) }); slot >= 0 && !slices.Contains(f.misfits, slot) {
		f.misfits = append(f.misfits, slot)
	}
	return f.reader.IsFlink()
}

// value writes a value, and reports whether it fits its type.
func (f *Foreign) value(d Document, t *recordformat.Declared) bool {
	switch {
	case d.IsObject() && (t.Type == recordformat.Row || t.Type == recordformat.Columns):
		return f.object(d, t)
	case d.IsObject() && t.Type == recordformat.Map:
		return f.entries(d, &t.Parts[0])
	case d.IsArray() && t.Type == recordformat.Array:
		return f.elements(d, &t.Parts[0])
	case d[0] == 'n', t.Type == recordformat.Any, t.Type == recordformat.Columns:
		return f.keep(d)
	case f.reader.IsFlink():
		return f.asFlink(d, t.Type)
	}
	return f.asRisingWave(d, t)
}

func (f *Foreign) object(d Document, t *recordformat.Declared) (fits bool) {
	base := len(f.found)
	f.found = append(f.found, make([]Document, len(t.Parts))...)
	f.out = append(f.out, '{')
	for name, member := range d.Members() {
		if !f.match(name.Text(), member, t.Parts, f.found[base:]) {
			f.begin(name)
			f.keep(member)
		}
	}
	fits = true
	for i := range t.Parts {
		if member := f.found[base+i]; member != nil {
			f.begin(crdt.Text(t.Parts[i].Name))
			f.path = append(f.path, t.Parts[i].Name)
			fits = f.part(member, &t.Parts[i]) && fits
			f.path = f.path[:len(f.path)-1]
		}
	}
	f.found = f.found[:base]
	f.out = append(f.out, '}')
	return fits || t.Type == recordformat.Columns
}

// match notes a member for the declarations that take it, and reports whether one has just its name. Where no member has, RisingWave takes
// the first in another case.
func (f *Foreign) match(name string, member Document, declared []recordformat.Declared, members []Document) (exact bool) {
	for i := range declared {
		switch want := declared[i].Name; {
		case name == want:
			members[i] = member
			exact = true
		case members[i] == nil && sameInASCII(name, want) && !f.reader.IsFlink():
			members[i] = member
		}
	}
	return exact
}

// sameInASCII reports whether two names differ at most in the case of the letters A to Z.
func sameInASCII(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lower := a[i] | 0x20; a[i] != b[i] && (lower != b[i]|0x20 || lower < 'a' || lower > 'z') {
			return false
		}
	}
	return true
}

func (f *Foreign) entries(d Document, t *recordformat.Declared) bool {
	f.out = append(f.out, '{')
	for name, member := range d.Members() {
		f.begin(name)
		if !f.part(member, t) {
			return false
		}
	}
	f.out = append(f.out, '}')
	return true
}

func (f *Foreign) elements(d Document, t *recordformat.Declared) bool {
	f.out = append(f.out, '[')
	for element := range d.Parts() {
		f.begin(crdt.Null())
		if !f.part(element, t) {
			return false
		}
	}
	f.out = append(f.out, ']')
	return true
}

// quoted returns the JSON that a text holds, or nil.
func quoted(text Document) Document {
	b := bytes.Trim([]byte(text.Value().Text()), " \t\r\n")
	if new(JSON).value(b, 0, nil, 0) != len(b) {
		return nil
	}
	return b
}
