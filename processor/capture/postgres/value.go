package postgres

import (
	"bytes"
	"encoding/json/jsontext"
	"math/big"
	"strconv"

	"github.com/watershed-db/watershed/internal/special"
)

// This file turns the texts that the server prints into JSON.

// encoder appends a value that is not null.
type encoder func(b, text []byte) []byte

// column is a declared column of a table.
type column struct {
	name    string // in the database
	typeOID uint32
	label   []byte // "NAME": as it is declared
	encode  encoder
	isArray bool
}

// unchanged stands for a large value that an update has not sent. No text of PostgreSQL has a zero byte.
var unchanged = []byte{0}

// appendTo appends a member of an object, and a comma.
func (c *column) appendTo(b, text []byte) []byte {
	b = append(b, c.label...)
	switch {
	case text == nil:
		b = append(b, "null"...)
	case !bytes.Equal(text, unchanged):
		b = c.encode(b, text)
	case c.isArray:
		b = append(b, `["`+special.Placeholder+`"]`...)
	default:
		b = append(b, `"`+special.Placeholder+`"`...)
	}
	return append(b, ',')
}

// closeObject ends one that has members.
func closeObject(b []byte) []byte { return append(b[:len(b)-1], '}') }

func (t *table) appendRow(b []byte, values [][]byte) []byte {
	b = append(b, '{')
	for i := range t.columns {
		b = t.columns[i].appendTo(b, values[i])
	}
	return closeObject(b)
}

func appendText(b, text []byte) []byte {
	b, _ = jsontext.AppendQuote(b, text) // the server sends only valid UTF-8
	return b
}

func appendBool(b, text []byte) []byte { return strconv.AppendBool(b, string(text) == "t") }

// appendNumber keeps every digit. NaN and the infinities become strings.
func appendNumber(b, text []byte) []byte {
	if n := len(text); n == 0 || text[n-1] < '0' || text[n-1] > '9' {
		return appendText(b, text)
	}
	return append(b, text...)
}

func appendBits(b, text []byte) []byte {
	n, ok := new(big.Int).SetString(string(text), 2)
	if !ok {
		return appendText(b, text)
	}
	return n.Append(b, 10)
}

// moneyEncoder takes amounts in any locale, which have that many places.
func moneyEncoder(scale int) encoder {
	return func(b, text []byte) []byte {
		if bytes.ContainsAny(text, "-(") {
			b = append(b, '-')
		}
		digits := bytes.TrimLeft(bytes.Map(func(r rune) rune {
			if r < '0' || r > '9' {
				return -1
			}
			return r
		}, text), "0")
		digits = append(bytes.Repeat([]byte{'0'}, max(0, scale+1-len(digits))), digits...)
		b = append(b, digits[:len(digits)-scale]...)
		if scale > 0 {
			b = append(append(b, '.'), digits[len(digits)-scale:]...)
		}
		return b
	}
}

// appendTimestamp writes ISO 8601. An instant is printed in UTC.
func appendTimestamp(b, text []byte) []byte {
	text, beforeChrist := bytes.CutSuffix(text, []byte(" BC"))
	text, isInstant := bytes.CutSuffix(text, []byte("+00"))
	var space [40]byte
	iso := append(space[:0], text...)
	if i := bytes.IndexByte(iso, ' '); i >= 0 {
		iso[i] = 'T'
	}
	if isInstant {
		iso = append(iso, 'Z')
	}
	if beforeChrist {
		iso = append(iso, " BC"...)
	}
	return appendText(b, iso)
}

// arrayEncoder writes an array of any number of dimensions. It drops their bounds.
func arrayEncoder(element encoder, delimiter byte) encoder {
	ends := string([]byte{delimiter, '}'})
	return func(b, text []byte) []byte {
		var unquoted []byte
		for text = text[max(0, bytes.IndexByte(text, '{')):]; len(text) > 0; {
			size := 1
			switch text[0] {
			case '{':
				b = append(b, '[')
			case '}':
				b = append(b, ']')
			case delimiter:
				b = append(b, ',')
			case '"':
				unquoted, size = unquote(unquoted[:0], text)
				b = element(b, unquoted)
			default:
				if size = bytes.IndexAny(text, ends); size < 0 {
					size = len(text)
				}
				if string(text[:size]) == "NULL" {
					b = append(b, "null"...)
				} else {
					b = element(b, text[:size])
				}
			}
			text = text[size:]
		}
		return b
	}
}

// unquote appends the element in quotes that a text begins with, and returns how many bytes that takes there.
func unquote(b, text []byte) (_ []byte, size int) {
	for size = 1; size < len(text) && text[size] != '"'; size++ {
		if text[size] == '\\' && size+1 < len(text) {
			size++
		}
		b = append(b, text[size])
	}
	return b, min(size+1, len(text))
}
