package expr

import (
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// maxWholeDigits bounds the digits of an integer that SpellsDecimal takes. A longer one is an id, and would lose digits as a number.
const maxWholeDigits = 18

// SpellsDecimal reports whether a text is a number as Debezium writes one with decimal.handling.mode=string: 9.90 or -5, but not 007, +5 or 1e3.
func SpellsDecimal(s string) bool {
	digits := func(s string) (rest string, n int) {
		for n < len(s) && s[n]-'0' <= 9 {
			n++
		}
		return s[n:], n
	}
	s = strings.TrimPrefix(s, "-")
	rest, whole := digits(s)
	if whole == 0 || whole > 1 && s[0] == '0' {
		return false
	}
	if rest == "" {
		return whole <= maxWholeDigits
	}
	end, places := digits(rest[1:])
	return rest[0] == '.' && places > 0 && end == ""
}

// loosen makes the texts of a field untyped, as those of a CSV file are, if they spell a decimal and the scope is that of Debezium's rows.
// No schema tells its decimals from other texts.
func (s Scope) loosen(eval evalFn) evalFn {
	if !s.Digits {
		return eval
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindText && SpellsDecimal(v.Text()) {
			v = crdt.Raw(v.Text())
		}
		return v, err
	}
}

// tighten undoes loosen for the result of an expression over a row, which sinks take as it is.
func (s Scope) tighten(eval evalFn) evalFn {
	if !s.Digits || s.Record || s.Raw {
		return eval
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindRaw {
			v = crdt.Text(v.Text())
		}
		return v, err
	}
}

// joinTexts is add where texts are loosened: two of them are joined, whatever they spell.
func joinTexts(x, y crdt.Value, f *arithmeticFaults) (crdt.Value, error) {
	if isText(x) && isText(y) {
		x = crdt.Text(x.Text())
	}
	return add(x, y, f)
}
