package crdt

import (
	"encoding/binary"
	"math"
	"strconv"
	"unicode/utf8"
)

// AppendJSON appends v as JSON: numbers as encoding/json prints them, an integer beyond 64 bits as its digits, a decimal with all
// places of its scale, a list as an array, and texts with minimal escaping. Invalid UTF-8 becomes the replacement character.
func (v Value) AppendJSON(b []byte) []byte {
	switch v.kind {
	case KindBool:
		return strconv.AppendBool(b, v.Bool())
	case KindInt:
		return strconv.AppendInt(b, v.Int(), 10)
	case KindFloat:
		return appendFloat(b, v.Float())
	case KindText, KindRaw:
		return AppendQuoted(b, v.text)
	case KindBig:
		return append(b, v.text...)
	case KindDecimal:
		return appendDecimal(b, v)
	case KindList:
		return appendListJSON(b, v)
	}
	return append(b, "null"...)
}

// appendFloat appends f as encoding/json does: without an exponent in [1e-6, 1e21).
func appendFloat(b []byte, f float64) []byte {
	abs := math.Abs(f)
	if abs == 0 || abs >= 1e-6 && abs < 1e21 {
		return strconv.AppendFloat(b, f, 'f', -1, 64)
	}
	b = strconv.AppendFloat(b, f, 'e', -1, 64)
	if n := len(b); n >= 4 && b[n-4] == 'e' && b[n-3] == '-' && b[n-2] == '0' {
		b[n-2] = b[n-1] // e-09 to e-9
		b = b[:n-1]
	}
	return b
}

// AppendQuoted appends s as a JSON string with only quotes, backslashes and control characters escaped.
func AppendQuoted(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	start := 0
	for i := plainWords(s); i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			if r, n := utf8.DecodeRuneInString(s[i:]); r != utf8.RuneError || n > 1 {
				i += n
				continue
			}
		} else if c >= 0x20 && c != '"' && c != '\\' {
			i++
			continue
		}
		b = append(b, s[start:i]...)
		switch c {
		case '"', '\\':
			b = append(b, '\\', c)
		case '\b':
			b = append(b, '\\', 'b')
		case '\f':
			b = append(b, '\\', 'f')
		case '\n':
			b = append(b, '\\', 'n')
		case '\r':
			b = append(b, '\\', 'r')
		case '\t':
			b = append(b, '\\', 't')
		default:
			if c >= utf8.RuneSelf {
				b = append(b, `\ufffd`...)
			} else {
				b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
			}
		}
		i++
		start = i
	}
	return append(append(b, s[start:]...), '"')
}

// plainWords returns the length of the words of eight bytes at the start of s that are ASCII and need no escape.
func plainWords(s string) (n int) {
	const each = 0x0101010101010101
	for b := sharedBytes(s); n+8 <= len(b); n += 8 {
		word := binary.LittleEndian.Uint64(b[n:])
		// A subtraction sets the high bit of each byte that is too small for it.
		control := word - each*0x20
		quote := (word ^ (each * '"')) - each
		backslash := (word ^ (each * '\\')) - each
		if (word|control|quote|backslash)&(each*0x80) != 0 {
			break
		}
	}
	return n
}
