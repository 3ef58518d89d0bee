package decode

import (
	"errors"
	"math"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
)

// ColumnType says how the fields of a CSV column become values.
type ColumnType uint8

// The types of columns. A field that does not fit its column's type is Unusable.
const (
	Untyped     ColumnType = iota // crdt.Raw: text that numeric functions and aggregates convert
	TextColumn                    // text
	IntColumn                     // an integer, crdt.Big beyond 64 bits
	FloatColumn                   // a decimal number with or without fraction and exponent, as a float
	BoolColumn                    // true or false
)

// Column is one column of a CSV source.
type Column struct {
	Name string
	Type ColumnType
}

// ErrColumns is wrapped by errors about columns that do not fit each other, a header or the wanted fields.
var ErrColumns = errors.New("invalid CSV columns")

// parseFloat takes a decimal number that a float64 can hold: no NaN, no infinity, no hexadecimal, no underscores.
func parseFloat(text []byte) (crdt.Value, bool) {
	for _, c := range text {
		if c-'0' > 9 && c != '.' && c != '-' && c != '+' && c|0x20 != 'e' {
			return crdt.Null(), false
		}
	}
	f, err := strconv.ParseFloat(borrow(text), 64)
	if err != nil || math.IsInf(f, 0) {
		return crdt.Null(), false
	}
	return crdt.Float(f), true
}
