package crdt

import (
	"math/big"
	"strconv"
	"strings"
)

// MaxDecimalDigits bounds the digits of a decimal, and so its scale. Only a sum or a mean may have more digits: they never overflow.
const MaxDecimalDigits = 80

// maxUnitsBits bounds the units of an encoded decimal. It is enough for the sum of 2^64 decimals of any scales.
const maxUnitsBits = 600

// points holds the scale of a decimal whose units fit 64 bits: the length of its text. A field for the scale would cost every Value a
// register in every call. A wider decimal has its digits as its text.
var points = strings.Repeat(".", MaxDecimalDigits)

// DecimalOf returns units / 10^scale. The scale must be 0 to MaxDecimalDigits.
func DecimalOf(units int64, scale int) Value {
	return Value{kind: KindDecimal, bits: uint64(units), text: points[:scale]}
}

// BigDecimalOf is DecimalOf for units of any size. It reports whether they have at most MaxDecimalDigits.
func BigDecimalOf(units *big.Int, scale int) (Value, bool) {
	if v := decimalOfUnits(units, scale); len(v.text)+min(units.Sign(), 0) <= MaxDecimalDigits {
		return v, true
	}
	return Value{}, false
}

// decimalOfUnits is BigDecimalOf without the bound.
func decimalOfUnits(units *big.Int, scale int) Value {
	if units.IsInt64() {
		return DecimalOf(units.Int64(), scale)
	}
	return Value{kind: KindDecimal, bits: uint64(scale), text: units.String()}
}

// ParseDecimal returns the decimal that a text such as -12.50 or 1.5e-3 spells. Its scale is the number of places that are written.
// It reports whether the text is a number of at most MaxDecimalDigits.
func ParseDecimal(s string) (Value, bool) {
	exponent := 0
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		e, err := strconv.ParseInt(s[i+1:], 10, 16)
		if err != nil {
			return Value{}, false
		}
		s, exponent = s[:i], int(e)
	}
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	whole, places, _ := strings.Cut(s, ".")
	scale, digits := len(places)-exponent, len(whole)+len(places)
	if digits == 0 || digits > 2*MaxDecimalDigits || scale > MaxDecimalDigits || scale < -MaxDecimalDigits {
		return Value{}, false
	}
	var units int64 // it wraps if there are too many digits, and is not used then
	for _, part := range [...]string{whole, places} {
		for i := range len(part) {
			if part[i]-'0' > 9 {
				return Value{}, false
			}
			units = units*10 + int64(part[i]-'0')
		}
	}
	if digits <= 18 && scale >= 0 {
		if negative {
			units = -units
		}
		return DecimalOf(units, scale), true
	}
	wide, _ := new(big.Int).SetString(whole+places+strings.Repeat("0", max(-scale, 0)), 10)
	if negative {
		wide.Neg(wide)
	}
	return BigDecimalOf(wide, max(scale, 0))
}

// AsDecimal returns a number as a decimal: a float by the digits that it prints, a text by those that it spells, an untyped text in
// its notation. It reports whether v is such a number, of at most MaxDecimalDigits.
func (v Value) AsDecimal() (Value, bool) {
	switch v.kind {
	case KindDecimal:
		return v, true
	case KindInt:
		return DecimalOf(v.Int(), 0), true
	case KindFloat:
		var room [32]byte
		digits := strconv.AppendFloat(room[:0], v.Float(), 'e', -1, 64)
		return ParseDecimal(string(digits))
	case KindRaw:
		if v.bits != 0 {
			s, _ := Notation(v.bits).plain(v.text)
			return ParseDecimal(s)
		}
		fallthrough
	case KindText, KindBig:
		return ParseDecimal(v.text)
	}
	return Value{}, false
}

// wide reports whether the units of a decimal are beyond 64 bits.
func (v Value) wide() bool { return v.text != "" && v.text[0] != '.' }

// Scale returns the number of places of a value of KindDecimal.
func (v Value) Scale() int {
	if v.wide() {
		return int(v.bits)
	}
	return len(v.text)
}

// Units returns a value of KindDecimal times 10^Scale, and reports whether that fits 64 bits.
func (v Value) Units() (int64, bool) { return int64(v.bits), !v.wide() }

// BigUnits returns a value of KindDecimal times 10^Scale.
func (v Value) BigUnits() *big.Int {
	if !v.wide() {
		return big.NewInt(int64(v.bits))
	}
	units, _ := new(big.Int).SetString(v.text, 10)
	return units
}

// appendDecimal appends all digits of a decimal's scale, without an exponent.
func appendDecimal(b []byte, v Value) []byte {
	var room [20]byte
	digits := strconv.AppendInt(room[:0], int64(v.bits), 10)
	if v.wide() {
		digits = []byte(v.text)
	}
	if digits[0] == '-' {
		b, digits = append(b, '-'), digits[1:]
	}
	whole := len(digits) - v.Scale()
	if whole > 0 {
		b, digits = append(b, digits[:whole]...), digits[whole:]
	} else {
		b = append(b, '0')
	}
	if v.Scale() == 0 {
		return b
	}
	b = append(b, '.')
	for range -whole {
		b = append(b, '0')
	}
	return append(b, digits...)
}
