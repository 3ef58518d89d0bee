package file

import (
	"bytes"
	"cmp"
)

// Framing says how a CSV file is split into records.
type Framing struct {
	Skip      int  // bytes at its beginning that belong to no record: the header line and what stands before it
	Separator byte // between fields; 0 is a comma
	Escape    byte // in quoted fields, what stands after it stands for itself; 0 for none
	Loose     bool // a quote in a quoted field closes it only before a separator or the end of the line
}

// scan looks for the end of one record, and keeps what it knows while more of the record is read. Its positions count
// from the record's beginning.
type scan struct {
	at       int  // everything before it has been scanned
	newlines int  // how many of it are newlines: of quoted fields
	quoted   bool // at lies in a quoted field, which
	open     int  // begins with the quote here,
	before   int  // after so many newlines
	barren   int  // no quoted field that begins before it ends
}

// end returns where the newline stands that ends the record, or -1 if win does not reach there. f is nil if quotes mean
// nothing.
func (s *scan) end(win []byte, f *Framing) int {
	line := -1 // where the first newline at or after s.at stands, len(win) for none
	for {
		if s.quoted && !s.quotedField(win, f) {
			return -1
		}
		if line < s.at {
			line = len(win)
			if i := bytes.IndexByte(win[s.at:], '\n'); i >= 0 {
				line = s.at + i
			}
		}
		if f != nil {
			if q := bytes.IndexByte(win[s.at:line], '"'); q >= 0 {
				q += s.at
				s.at = q + 1
				if q >= s.barren && f.opens(win, q) {
					s.quoted, s.open, s.before = true, q, s.newlines
				}
				continue
			}
		}
		s.at = line
		if line == len(win) {
			return -1
		}
		return line
	}
}

// opens reports whether the quote at q stands at the beginning of its field, spaces aside.
func (f *Framing) opens(win []byte, q int) bool {
	for q--; q >= 0 && win[q] == ' '; q-- {
	}
	return q < 0 || win[q] == f.separator()
}

func (f *Framing) separator() byte { return cmp.Or(f.Separator, ',') }

// quotedField steps behind the quote that closes the field, and returns false if win does not reach past it.
func (s *scan) quotedField(win []byte, f *Framing) bool {
	for {
		field := win[s.at:f.special(win, s.at)]
		s.newlines += bytes.Count(field, newline)
		s.at += len(field)
		if s.at+1 >= len(win) {
			return false // no quote, or one of which it can't be told whether it is the first of two
		}
		switch next := win[s.at+1]; {
		case win[s.at] != '"':
			if next == '\n' {
				s.newlines++
			}
			s.at += 2
		case next == '"':
			s.at += 2
		case f.Loose:
			closes, known := f.closes(win, s.at+1)
			if !known {
				return false
			}
			s.at++
			if closes {
				s.quoted = false
				return true
			}
		default:
			s.at++
			s.quoted = false
			return true
		}
	}
}

// special returns where the next quote or escape character at or after i stands, len(win) for none.
func (f *Framing) special(win []byte, i int) int {
	if f.Escape == 0 {
		if q := bytes.IndexByte(win[i:], '"'); q >= 0 {
			return i + q
		}
		return len(win)
	}
	for i < len(win) && win[i] != '"' && win[i] != f.Escape {
		i++
	}
	return i
}

// closes reports whether a quote before i closes a loose field, and whether win tells.
func (f *Framing) closes(win []byte, i int) (closes, known bool) {
	for i < len(win) && (win[i] == ' ' || win[i] == '\r') {
		i++
	}
	if i == len(win) {
		return false, false
	}
	return win[i] == f.separator() || win[i] == '\n', true
}

var newline = []byte{'\n'}

// backtrack is called when win has reached a record's maximum length without an end. If a field's quote is still open and a
// newline follows it, the quote is reinterpreted as an ordinary character and it returns true: the record may end now. No
// later field in win can end there either, so nothing is scanned more than twice.
func (s *scan) backtrack(win []byte) bool {
	if s.quoted && s.at < len(win) && win[s.at] == '"' && len(bytes.TrimRight(win[s.at+1:], " \r")) == 0 {
		s.quoted = false // closed by the last quote
		s.at = len(win)
	}
	if !s.quoted || s.newlines == s.before {
		return false
	}
	s.at, s.newlines, s.quoted, s.barren = s.open+1, s.before, false, len(win)
	return true
}
