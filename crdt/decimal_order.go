package crdt

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
	"strconv"
)

// Beside a decimal, a float stands for the digits that it prints, so the float 0.1 equals the decimal 0.10. That keeps the order of
// floats and integers, since those digits are nearer to their float than to any other.

// NearestFloat returns the float64 nearest to an integer, a float or a decimal.
func (v Value) NearestFloat() float64 {
	switch {
	case v.kind == KindFloat:
		return v.Float()
	case v.kind == KindInt:
		return float64(v.Int())
	case v.short():
		return Decimal(v.Int(), v.Scale())
	}
	var room [24]byte
	f, _ := strconv.ParseFloat(string(v.AppendJSON(room[:0])), 64)
	return f
}

// short reports whether v is a decimal of at most 15 digits and places. Its nearest float prints the same number.
func (v Value) short() bool {
	return v.kind == KindDecimal && !v.wide() && v.Int() > -1e15 && v.Int() < 1e15 && v.Scale() < len(tens)
}

// figures is a number as 0.digits * 10^point. Neither end of digits is a 0, and zero has none.
type figures struct {
	sign   int
	point  int
	digits []byte
}

// figuresOf returns the figures of a number, in room if they fit.
func figuresOf(v Value, room []byte) figures {
	if v.kind == KindFloat {
		v = v.Canonical()
	}
	var f figures
	switch {
	case v.kind == KindFloat:
		digits, exponent, _ := bytes.Cut(strconv.AppendFloat(room, v.Float(), 'e', -1, 64), []byte("e"))
		if whole, places, ok := bytes.Cut(digits, []byte(".")); ok {
			digits, f.point = append(whole, places...), -len(places)
		}
		e, _ := strconv.Atoi(string(exponent))
		f.digits, f.point = digits, f.point+e
	case v.kind == KindBig:
		f.digits = append(room, v.text...)
	case v.wide():
		f.digits, f.point = append(room, v.text...), -v.Scale()
	default:
		f.digits, f.point = strconv.AppendInt(room, v.Int(), 10), -v.Scale()
	}
	switch f.digits[0] {
	case '0':
		return figures{}
	case '-':
		f.sign, f.digits = -1, f.digits[1:]
	default:
		f.sign = 1
	}
	f.point += len(f.digits)
	f.digits = bytes.TrimRight(f.digits, "0")
	return f
}

// compareDecimal compares two numbers of which at least one is a decimal.
func compareDecimal(a, b Value) int {
	if a.kind == KindFloat || b.kind == KindFloat {
		if c := cmp.Compare(a.NearestFloat(), b.NearestFloat()); c != 0 || a.short() || b.short() {
			return c
		}
	} else if a.kind != KindBig && b.kind != KindBig && !a.wide() && !b.wide() {
		scale := max(a.Scale(), b.Scale())
		x, ok := timesTen(a.Int(), scale-a.Scale())
		if y, fits := timesTen(b.Int(), scale-b.Scale()); ok && fits {
			return cmp.Compare(x, y)
		}
	}
	var rooms [2][40]byte
	x, y := figuresOf(a, rooms[0][:0]), figuresOf(b, rooms[1][:0])
	if x.sign != y.sign {
		return cmp.Compare(x.sign, y.sign)
	}
	return x.sign * cmp.Or(cmp.Compare(x.point, y.point), bytes.Compare(x.digits, y.digits))
}

// compareForms orders values that Compare finds equal, so that an aggregate keeps the same one of 1, 1.0 and 1.00 in any order.
func compareForms(a, b Value) int {
	if a.kind == KindDecimal && b.kind == KindDecimal {
		return cmp.Compare(a.Scale(), b.Scale())
	}
	if a.kind == KindList {
		return cmp.Compare(a.text, b.text)
	}
	return cmp.Compare(a.kind, b.kind)
}

// canonicalDecimal returns the integer or else the float that equals a decimal, or else the decimal with its fewest places.
func (v Value) canonicalDecimal() Value {
	if v = v.trimmed(); v.Scale() == 0 && !v.wide() {
		return Int(v.Int())
	}
	if f := Float(v.NearestFloat()); v.short() || compareDecimal(v, f) == 0 {
		return f
	}
	return v
}

// trimmed returns a decimal without the zeros at the end of its places.
func (v Value) trimmed() Value {
	units, scale, digits := v.Int(), v.Scale(), v.text
	if v.wide() {
		for ; scale > 0 && digits[len(digits)-1] == '0'; scale-- {
			digits = digits[:len(digits)-1]
		}
		var err error
		if units, err = strconv.ParseInt(digits, 10, 64); err != nil {
			return Value{kind: KindDecimal, bits: uint64(scale), text: digits}
		}
	}
	for ; scale > 0 && units%10 == 0; scale-- {
		units /= 10
	}
	return DecimalOf(units, scale)
}

// below returns the greatest integer or float below a decimal that equals none.
func (v Value) below() Value {
	f := Float(v.NearestFloat())
	if compareDecimal(v, f) < 0 {
		f = Float(math.Nextafter(f.Float(), math.Inf(-1)))
	}
	if size := math.Abs(f.Float()); size < 1<<53 || f.Canonical().kind != KindInt {
		return f
	}
	// Here there are integers between the floats.
	floor := v.BigUnits()
	if floor.Div(floor, powerOfTen(v.Scale())); floor.IsInt64() {
		return Int(floor.Int64())
	}
	return Int(math.MaxInt64)
}

// tagFigures follows the key of a number where the value is a decimal above that number. It is greater than all that can follow a
// whole part of a key: the tag of the next part, or a slot's class.
const tagFigures byte = 0xff

// appendDecimalKey appends the key of a decimal that equals no integer or float: the key of the greatest one below it, tagFigures,
// the place of its point, its digits in pairs, and a 0. For a negative decimal the bytes after the tag are inverted.
func appendDecimalKey(b []byte, v Value) []byte {
	b = v.below().AppendKey(b)
	var room [MaxDecimalDigits + 1]byte
	f := figuresOf(v, room[:0])
	flip := byte(f.sign >> 1)
	b = append(b, tagFigures, byte(f.point+MaxDecimalDigits)^flip)
	for i := 0; i < len(f.digits); i += 2 {
		pair := 1 + 10*(f.digits[i]-'0')
		if i+1 < len(f.digits) {
			pair += f.digits[i+1] - '0'
		}
		b = append(b, pair^flip)
	}
	return append(b, flip)
}

// cutDecimal decodes what appendDecimalKey wrote behind the number below.
func cutDecimal(below Value, b []byte) (Value, []byte, error) {
	var flip byte
	negative := below.NearestFloat() < 0
	if negative {
		flip = 0xff
	}
	pairs := bytes.IndexByte(b[min(2, len(b)):], flip)
	if pairs < 1 || pairs > MaxDecimalDigits/2 {
		return Value{}, nil, ErrKey
	}
	text := make([]byte, 0, MaxDecimalDigits+8)
	if negative {
		text = append(text, '-')
	}
	text = append(text, '.')
	for _, c := range b[2 : 2+pairs] {
		pair := c ^ flip - 1
		text = append(text, '0'+pair/10, '0'+pair%10)
	}
	text = strconv.AppendInt(append(bytes.TrimRight(text, "0"), 'e'), int64(b[1]^flip)-MaxDecimalDigits, 10)
	v, ok := ParseDecimal(string(text))
	var rooms [2][64]byte
	if size := 3 + pairs; ok && bytes.Equal(v.AppendKey(rooms[0][:0]), append(below.AppendKey(rooms[1][:0]), b[:size]...)) {
		return v, b[size:], nil
	}
	return Value{}, nil, ErrKey
}

// timesTen returns units * 10^n, and whether that fits.
func timesTen(units int64, n int) (int64, bool) {
	for ; n > 0; n-- {
		if units > math.MaxInt64/10 || units < math.MinInt64/10 {
			return 0, false
		}
		units *= 10
	}
	return units, true
}

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
