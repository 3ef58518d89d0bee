package decode

import (
	"bytes"
	"iter"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// Document is a well-formed value of JSON without spaces around it, or nil for none. Fields that hold objects and arrays are read from one,
// in a second pass, so that the decoders pay nothing for them.
type Document []byte

// DocumentOf returns the record that a decoder has just read without an error. It is nil if the format has no nested values.
func DocumentOf(d Decoder, record []byte) (Document, error) {
	switch d := d.(type) {
	case *Binary:
		if d.plan != nil {
			return ToJSON(d.Format, d.plan.writer, record[d.header:])
		}
	case Framed:
		return DocumentOf(d.DigitKeeper, unframed(record))
	case *JSON, *Connect:
	default:
		return nil, nil
	}
	return bytes.TrimSpace(record), nil
}

// IsObject reports whether the document is an object.
func (d Document) IsObject() bool { return len(d) > 0 && d[0] == '{' }

// IsArray reports whether the document is an array.
func (d Document) IsArray() bool { return len(d) > 0 && d[0] == '[' }

// Parts returns the elements of an array, or the names and values of an object in turn.
func (d Document) Parts() iter.Seq[Document] {
	return func(yield func(Document) bool) {
		from, depth, quoted := 1, 0, false
		for i := 1; i < len(d); i++ {
			switch c := d[i]; {
			case c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case quoted:
			case c == '[' || c == '{':
				depth++
			case depth > 0 && (c == ']' || c == '}'):
				depth--
			case depth == 0 && (c == ',' || c == ':' || c == ']' || c == '}'):
				if part := bytes.TrimSpace(d[from:i]); len(part) > 0 && !yield(part) {
					return
				}
				from = i + 1
			}
		}
	}
}

// Members returns the names and values of an object, and nothing for another document.
func (d Document) Members() iter.Seq2[string, Document] {
	return func(yield func(string, Document) bool) {
		if !d.IsObject() {
			return
		}
		var name Document
		for part := range d.Parts() {
			if name == nil {
				name = part
				continue
			}
			if !yield(name.Value().Text(), part) {
				return
			}
			name = nil
		}
	}
}

// Find returns what a path of names leads to, or nil.
func (d Document) Find(path []string) Document {
	if len(path) == 0 {
		return d
	}
	for name, member := range d.Members() {
		if name == path[0] {
			return member.Find(path[1:])
		}
	}
	return nil
}

// Value returns the document as a value, which may share its bytes. A fraction keeps its digits. An object or an array is unusable.
func (d Document) Value() crdt.Value {
	switch {
	case len(d) == 0 || d[0] == 'n':
		return crdt.Null()
	case d.IsObject():
		return crdt.Unusable(anObject)
	case d.IsArray():
		return crdt.Unusable(anArray)
	case d[0] == 't' || d[0] == 'f':
		return crdt.Bool(d[0] == 't')
	case d[0] == '"' && bytes.IndexByte(d, '\\') < 0:
		return crdt.Text(borrow(d[1 : len(d)-1]))
	case d[0] == '"':
		return crdt.Text(borrow(unescape(nil, d[1:len(d)-1])))
	}
	if n, err := strconv.ParseInt(borrow(d), 10, 64); err == nil {
		return crdt.Int(n)
	}
	if v, ok := crdt.ParseDecimal(borrow(d)); ok {
		return v
	}
	if f, err := strconv.ParseFloat(borrow(d), 64); err == nil {
		return crdt.Float(f)
	}
	return crdt.Unusable(notFinite)
}

// Compact returns the document without spaces between its parts, and with the fewest escapes. respell, if set, writes the numbers
// within it that have a fraction or an exponent.
func (d Document) Compact(respell func(float64) string) string {
	out := make([]byte, 0, len(d))
	for i := 0; i < len(d); i = skipSpace(d, i+1) {
		start := i
		switch c := d[i]; {
		case c == '"':
			for i++; d[i] != '"'; i++ {
				if d[i] == '\\' {
					i++
				}
			}
			out = d[start : i+1].Value().AppendJSON(out)
		case respell != nil && (d.IsObject() || d.IsArray()) && (c == '-' || c-'0' <= 9):
			i += bytes.IndexAny(d[i:], ",]} \t\r\n") - 1
			number := borrow(d[start : i+1])
			if f, err := strconv.ParseFloat(number, 64); err == nil && strings.ContainsAny(number, ".eE") {
				number = respell(f)
			}
			out = append(out, number...)
		default:
			out = append(out, c)
		}
	}
	return borrow(out)
}
