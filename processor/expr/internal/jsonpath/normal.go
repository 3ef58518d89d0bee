package jsonpath

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

var token = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\d[\d.eE+-]*|\s+`)

// Normal writes a value without spaces and needless escapes, and its numbers as the standard of decimal arithmetic does.
func (v Value) Normal() string {
	return token.ReplaceAllStringFunc(string(v), func(s string) string {
		switch {
		case s[0] == '"':
			return string(crdt.AppendQuoted(nil, Value(s).Text()))
		case s[0] <= ' ':
			return ""
		}
		return scientific(s)
	})
}

// scientific writes a number with all its digits. It has an exponent only if that spares zeros at its end, or six after its point.
func scientific(s string) string {
	mantissa, power, _ := strings.Cut(strings.ToLower(s), "e")
	exponent, err := strconv.ParseInt(cmp.Or(power, "0"), 10, 32)
	if err != nil {
		return s
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := cmp.Or(strings.TrimLeft(whole+fraction, "0"), "0")
	pointAt := func(i int) string { return strings.TrimSuffix(digits[:i]+"."+digits[i:], ".") }
	switch point := len(digits) - len(fraction) + int(exponent); {
	case point > len(digits), point <= -6:
		return fmt.Sprintf("%sE%+d", pointAt(1), point-1)
	case point <= 0:
		return "0." + strings.Repeat("0", -point) + digits
	default:
		return pointAt(point)
	}
}
