package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// Spaced returns the value as RisingWave prints it: with a space after each comma and colon, with names in the order of their bytes,
// and with each number that is no integer of 64 bits as a double.
func (v Value) Spaced() string { return string(outlineOf(v).appendSpaced(make([]byte, 0, len(v)), 0)) }

func (o *outline) appendSpaced(b []byte, i int32) []byte {
	switch v := o.value(i); v.Kind() {
	case "object":
		members := o.members(i)
		slices.SortFunc(members, func(a, b member) int { return strings.Compare(a.name, b.name) })
		b = append(b, '{')
		for n, m := range members {
			if n > 0 {
				b = append(b, ", "...)
			}
			b = o.appendSpaced(append(crdt.AppendQuoted(b, m.name), ": "...), m.value)
		}
		return append(b, '}')
	case "array":
		b = append(b, '[')
		for item := range o.parts(i) {
			if item > i+1 {
				b = append(b, ", "...)
			}
			b = o.appendSpaced(b, item)
		}
		return append(b, ']')
	case "string":
		return crdt.AppendQuoted(b, v.Text())
	case "number":
		return append(b, asIntegerOrDouble(string(v))...)
	}
	return append(b, o.value(i)...)
}

// asIntegerOrDouble spells a number. A double has its fewest digits, and an exponent below 1e-5 and from 1e16 on.
func asIntegerOrDouble(s string) string {
	_, signed := strconv.ParseInt(s, 10, 64)
	_, unsigned := strconv.ParseUint(s, 10, 64)
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || (s != "-0" && (signed == nil || unsigned == nil)) {
		return s
	}
	mantissa, power, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
	if exponent, _ := strconv.Atoi(power); exponent < -5 || exponent >= 16 {
		return mantissa + "e" + strconv.Itoa(exponent)
	}
	plain := strconv.FormatFloat(f, 'f', -1, 64)
	if !strings.Contains(plain, ".") {
		plain += ".0"
	}
	return plain
}
