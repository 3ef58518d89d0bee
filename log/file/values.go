package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/watershed-db/watershed/log"
)

// ErrArray marks a file that begins as one JSON array and does not end as one.
var ErrArray = errors.New("the JSON array is not closed: the file is truncated")

// ErrLongValue marks a multi-line JSON value that is longer than a record may be, so the start of the next one can't be
// found.
var ErrLongValue = errors.New("a JSON value exceeds the maximum record size of 16 MiB, so the rest of the file can't be read: check the value for an unclosed bracket or quote, or split it into smaller records")

// values finds the records of a JSON file that has no line for each: one array of them, or one after the other over several lines.
type values struct {
	array  bool // they stand in one
	closed bool // its end has been read
	at     int  // everything before it has been looked at, from the value's beginning
	depth  int  // of brackets and braces that are open there
	text   bool // it lies in a text
	indent int  // white space before the value on its line, -1 if something else stands there
	lines  lines
}

// lines says how the lines of a value stand below its first one.
type lines uint8

const (
	none   lines = iota // there are no others
	deeper              // all are indented further
	uneven              // not all are: what begins in the column of the value may belong to it
)

// recognizeValues tells from the beginning of a JSON file, or from all of it, how its records are written:
//   - It is one array of records if it begins with "[{" or "[]". Any other text after a bracket is a line like others.
//   - It is JSON Lines, for which nil is returned, if its first line is a whole record.
//   - Its records have several lines if the text from the first line on is JSON.
//   - Else, if a later line is a whole record, the first line was cut off.
func recognizeValues(beginning []byte, whole bool) *values {
	b := bytes.TrimLeft(beginning, " \t\r\n")
	if list, ok := bytes.CutPrefix(b, []byte("[")); ok {
		if list = bytes.TrimLeft(list, " \t\r\n"); len(list) == 0 || list[0] == '{' || list[0] == ']' {
			return &values{array: true}
		}
		return nil
	}
	if len(b) == 0 || b[0] != '{' {
		return nil
	}
	line, rest, _ := bytes.Cut(b, newline)
	if v := new(values); len(bytes.TrimSpace(rest)) == 0 || v.end(line) >= 0 || v.text {
		return nil
	}
	if ends, goesOn := isJSON(b); ends || goesOn && !whole {
		return new(values)
	}
	before := beginning[:len(beginning)-len(b)]
	indent := len(before) - 1 - bytes.LastIndexByte(before, '\n')
	for line := range bytes.Lines(rest) {
		if text := bytes.TrimLeft(line, " \t"); len(line)-len(text) == indent && text[0] == '{' && json.Valid(text) {
			return nil
		}
	}
	return new(values)
}

// isJSON reports whether a JSON value stands at the beginning of b, or b could be the beginning of one.
func isJSON(b []byte) (ends, goesOn bool) {
	var value json.RawMessage
	err := json.NewDecoder(bytes.NewReader(b)).Decode(&value)
	return err == nil, errors.Is(err, io.ErrUnexpectedEOF)
}

// end returns where the value that begins win ends, -1 if win does not reach there.
func (v *values) end(win []byte) int {
	for ; v.at < len(win); v.at++ {
		c := win[v.at]
		if c == '\n' && v.depth > 0 {
			if known, next := v.newline(win); next {
				return v.at
			} else if !known {
				return -1
			}
		}
		if v.text {
			switch c {
			case '\\':
				v.at++
				if v.at >= len(win) {
					v.at--
					return -1
				}
			case '"':
				v.text = false
			}
			continue
		}
		switch c {
		case '"':
			v.text = true
		case '{', '[':
			v.depth++
		case '}', ']':
			v.depth--
			if v.depth <= 0 {
				if v.depth < 0 { // the array's end, after something that is not an object
					return max(v.at, 1)
				}
				return v.at + 1
			}
		case ',', '\n':
			if v.depth == 0 {
				return max(v.at, 1)
			}
		}
	}
	return -1
}

// newline looks at the line that begins after v.at. It is the next value's if the current one was cut off: it opens a brace in the
// column of the value, all lines between are indented further, and no JSON goes on so. known is false if win does not reach far enough.
func (v *values) newline(win []byte) (known, next bool) {
	if v.lines == uneven || v.indent < 0 {
		return true, false
	}
	line := win[v.at+1:]
	text := bytes.TrimLeft(line, " \t")
	if len(text) == 0 {
		return false, false
	}
	switch indent := len(line) - len(text); {
	case text[0] == '\n' || text[0] == '\r':
	case indent > v.indent:
		v.lines = deeper
	case v.lines == deeper && indent == v.indent && text[0] == '{':
		if _, goesOn := isJSON(win[:len(win)-len(text)+1]); !goesOn {
			return true, true
		}
		v.lines = uneven
	default:
		v.lines = uneven
	}
	return true, false
}

// next gets ready for the value after the current one.
func (v *values) next() { *v = values{array: v.array, closed: v.closed, indent: -1} }

// between returns how many bytes of win stand before the next value.
func (r *Reader) between(win []byte) int {
	v := r.values
	for i, c := range win {
		switch {
		case c == '\n':
			v.indent = 0
			continue
		case c == ' ' || c == '\t':
			if v.indent >= 0 {
				v.indent++
			}
			continue
		case c == '\r' || c == ',' && v.array && r.offset > 0:
		case c == '[' && v.array && !r.begun:
			r.begun = true
		case c == ']' && v.array && r.begun && !v.closed:
			v.closed = true
		default:
			return i
		}
		v.indent = -1
	}
	return len(win)
}

// nextValue takes the next record of a file that has no line for each, if all of it stands in the buffer.
func (r *Reader) nextValue(rec *log.Record) bool {
	if r.values.at == 0 {
		n := r.between(r.buf[r.r:r.w])
		r.line += int64(bytes.Count(r.buf[r.r:r.r+n], newline))
		r.r += n
	}
	win := r.window()
	end := r.values.end(win)
	if end < 0 {
		return false
	}
	r.takeValue(end, rec)
	return true
}

func (r *Reader) takeValue(size int, rec *log.Record) {
	value := r.buf[r.r : r.r+size : r.r+size]
	first := r.line + 1
	r.line += int64(bytes.Count(value, newline))
	r.r += size
	r.values.next()
	r.emit(rec, value, false, Lines{first, r.line + 1})
}

// lastValue is called when no more can be read into the window. It returns whether it has taken a record.
func (r *Reader) lastValue(rec *log.Record) bool {
	win := r.window()
	at := func(err error) *Error {
		return &Error{Path: r.path, Line: r.line + 1, Byte: r.base + int64(r.r), Err: err}
	}
	switch {
	case len(win) == r.limit():
		r.err = at(ErrLongValue)
	case len(win) > 0: // cut off: the decoder says what is wrong with it
		r.takeValue(len(win), rec)
		r.values.closed = true
		return true
	case r.values.array && !r.values.closed:
		r.err = at(ErrArray)
	}
	return false
}
