package crdt

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Notation says how a file writes its numbers. The zero Notation has a decimal point and no thousands separator.
type Notation uint64

// EitherDecimal stands for a decimal character that is a point in some numbers and a comma in others.
const EitherDecimal = byte('*')

// NewNotation returns the notation with that decimal character ('.', ',' or EitherDecimal) and that thousands separator, 0
// for none.
func NewNotation(decimal byte, thousands rune) Notation {
	if decimal == '.' {
		decimal = 0
	}
	return Notation(decimal) | Notation(thousands)<<8
}

// RawIn returns an untyped text of a file that writes numbers in a notation.
func RawIn(s string, n Notation) Value { return Value{kind: KindRaw, bits: uint64(n), text: s} }

// Spelled returns the number that an untyped text spells, and whether it spells one: digits with an optional sign are an
// integer (KindBig beyond 64 bits), decimal fractions and exponents a float. It builds no error, so it is cheap for a text
// that is not a number.
func (v Value) Spelled() (Value, bool) {
	if v.bits == 0 || v.bits == uint64(EitherDecimal) {
		if n, ok := parsePlainDecimal(v.text); ok {
			return n, true
		}
	}
	if v.bits != 0 {
		s, ok := Notation(v.bits).plain(v.text)
		if !ok {
			return Value{}, false
		}
		return parseSpelled(s)
	}
	return parseSpelled(v.text)
}

// Elsewhere reports whether an untyped text that is not a number in its own notation would be one in another, such as
// 1,101.25 or 99,5. Ordering it as text would not be what anyone means.
func (v Value) Elsewhere() bool {
	if v.text == "" || v.text[0] > '9' || !strings.ContainsAny(v.text, ",'") {
		return false
	}
	for _, n := range otherNotations {
		if s, ok := n.plain(v.text); ok {
			if _, ok = parseSpelled(s); ok {
				return true
			}
		}
	}
	return false
}

var otherNotations = []Notation{NewNotation('.', ','), NewNotation(',', '.'), NewNotation(',', 0), NewNotation('.', '\'')}

// ParseNumber converts a text as Value.Spelled does in the zero Notation. Blanks, hexadecimals, NaN, infinities and floats out
// of range are errors.
func ParseNumber(s string) (Value, error) {
	v, ok := parseSpelled(s)
	if !ok {
		return v, notNumber(s)
	}
	return v, nil
}

// parsePlainDecimal converts digits with or without a decimal point between them, where there are at most 15. It returns false for all other texts,
// whether they spell a number or not.
func parsePlainDecimal(s string) (Value, bool) {
	digits := strings.TrimPrefix(s, "-")
	if len(digits) == 0 || len(digits) > 16 {
		return Value{}, false
	}
	mantissa, places, i := int64(0), 0, 0
	if len(digits) >= 8 {
		if n, ok := eightDigits(binary.LittleEndian.Uint64([]byte(digits[:8]))); ok {
			mantissa, i = n, 8
			// The last eight bytes, with zeros in the place of those that are among the first.
			more := len(digits) - 8
			old := uint64(1)<<(64-8*uint(more)) - 1
			if n, ok := eightDigits(binary.LittleEndian.Uint64([]byte(digits[more:]))&^old | '0'*eachByte&old); ok {
				mantissa, i = mantissa*int64(tens[more])+n, len(digits)
			}
		}
	}
	for ; i < len(digits); i++ {
		switch c := digits[i]; {
		case c-'0' <= 9:
			mantissa = mantissa*10 + int64(c-'0')
		case c == '.' && places == 0 && i > 0 && i < len(digits)-1:
			places = len(digits) - 1 - i
		default:
			return Value{}, false
		}
	}
	if places == 0 && len(digits) > 15 {
		return Value{}, false
	}
	if len(digits) < len(s) {
		mantissa = -mantissa
	}
	if places == 0 {
		return Int(mantissa), true
	}
	return Float(Decimal(mantissa, places)), true
}

const eachByte = 0x0101010101010101

// eightDigits returns the number that eight bytes spell, with the first digit in the lowest byte, if all are digits. It
// combines neighbours three times.
func eightDigits(w uint64) (int64, bool) {
	const pairs = 0x000000ff000000ff
	if w ^= '0' * eachByte; (w+(0x80-10)*eachByte|w)&(0x80*eachByte) != 0 {
		return 0, false
	}
	w = w*10 + w>>8
	return int64((w&pairs*(100+1000000<<32) + w>>16&pairs*(1+10000<<32)) >> 32), true
}

// tens are the powers of ten that are exact as float64 and that 15 digits may need.
var tens = [...]float64{1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

// Decimal returns the float64 nearest to a number of at most 15 digits with the given number of decimal places. Its inputs
// are exact, so it rounds only once.
func Decimal(digits int64, places int) float64 { return float64(digits) / tens[places] }

func parseSpelled(s string) (Value, bool) {
	digits := s
	if s != "" && (s[0] == '-' || s[0] == '+') {
		digits = s[1:]
	}
	if digits == "" || digits[0] > '9' {
		return Value{}, false
	}
	whole := true
	for i := range len(digits) {
		switch c := digits[i]; c {
		case '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		case '.', 'e', 'E', '+', '-':
			whole = false
		default:
			return Value{}, false
		}
	}
	if whole {
		i, err := strconv.ParseInt(s, 10, 64)
		if err == nil {
			return Int(i), true
		}
		digits = strings.TrimLeft(digits, "0")
		if s[0] == '-' {
			digits = "-" + digits
		}
		return Big(digits), true
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		return Value{}, false
	}
	return Float(f), true
}

// lookalikes maps a thousands separator that people type to the similar characters that programs write for it.
var lookalikes = map[rune]string{' ': "\u00a0\u202f\u2009", '\'': "\u2019"}

// plain writes a number of the notation with a decimal point and without separators of thousands.
func (n Notation) plain(s string) (string, bool) {
	decimal, thousands := byte(n), rune(n>>8)
	decimal = cmp.Or(decimal, '.')
	if decimal == EitherDecimal {
		if decimal = '.'; strings.IndexByte(s, ',') >= 0 {
			decimal = ','
		}
	}
	whole, rest := s, ""
	if i := strings.IndexAny(s, string(decimal)+"eE"); i >= 0 {
		whole, rest = s[:i], s[i:]
	}
	if thousands != 0 {
		var ok bool
		if whole, ok = joinThousands(whole, thousands); !ok {
			return "", false
		}
	}
	if decimal == ',' {
		if strings.IndexByte(whole, '.') >= 0 || strings.IndexByte(rest, '.') >= 0 {
			return "", false
		}
		if rest != "" && rest[0] == ',' {
			rest = "." + rest[1:]
		}
	}
	if len(whole) == len(s) {
		return s, true
	}
	return whole + rest, true
}

// joinThousands removes the separators from the digits before the decimal character. The first separator must be followed
// by groups of two or three digits, the last of three: 1,234,567 or, in India, 12,34,567.
func joinThousands(s string, separator rune) (string, bool) {
	if alike := lookalikes[separator]; alike != "" && strings.ContainsAny(s, alike) {
		s = strings.Map(func(r rune) rune {
			if strings.ContainsRune(alike, r) {
				return separator
			}
			return r
		}, s)
	}
	if !strings.ContainsRune(s, separator) {
		return s, true
	}
	groups := strings.Split(s, string(separator))
	for i, g := range groups {
		digits := strings.TrimLeft(g, "+-")
		n := len(digits)
		if n == 0 || n > 3 || i > 0 && (n < 2 || n != len(g)) || i == len(groups)-1 && n != 3 {
			return "", false
		}
	}
	return strings.Join(groups, ""), true
}

// ErrNotation is returned by ParseNotation.
var ErrNotation = errors.New("the decimal separator and the thousands separator must differ, and must not be digits, signs or letters")

// ParseNotation validates the notation that a file declares.
func ParseNotation(decimal, thousands string) (Notation, error) {
	d, t := byte('.'), rune(0)
	if decimal != "" {
		d = decimal[0]
	}
	if thousands != "" {
		t, _ = utf8.DecodeRuneInString(thousands)
	}
	if len(decimal) > 1 || d != '.' && d != ',' || rune(d) == t || thousands != string(t) && t != 0 ||
		t != 0 && !strings.ContainsRune(".,' _", t) {
		return 0, ErrNotation
	}
	return NewNotation(d, t), nil
}
