package jsonpath

import (
	"cmp"
	"encoding/json/jsontext"
	"strconv"
	"strings"
)

// Printed returns the value as PostgreSQL prints a jsonb: with a space after each comma and colon, with the shortest names first, and
// with numbers that have their places and no exponent. It stops soon after so many bytes. v must not be none.
func (v Value) Printed(limit int) string {
	return string(outlineOf(v).appendPrinted(make([]byte, 0, len(v)), 0, limit))
}

func (o *outline) appendPrinted(b []byte, i int32, limit int) []byte {
	if len(b) > limit {
		return b
	}
	switch v := o.value(i); v.Kind() {
	case "object":
		b = append(b, '{')
		for n, m := range o.members(i) {
			if n > 0 {
				b = append(b, ", "...)
			}
			b = o.appendPrinted(append(appendString(b, m.name), ": "...), m.value, limit)
		}
		return append(b, '}')
	case "array":
		b = append(b, '[')
		for item := range o.parts(i) {
			if item > i+1 {
				b = append(b, ", "...)
			}
			b = o.appendPrinted(b, item, limit)
		}
		return append(b, ']')
	case "string":
		return appendString(b, v.Text())
	case "number":
		return append(b, withoutExponent(string(v))...)
	}
	return append(b, o.value(i)...)
}

func appendString(b []byte, s string) []byte {
	b, _ = jsontext.AppendQuote(b, s) // it replaces what is no UTF-8
	return b
}

// maxExponent is beyond that of every double. A number with a greater one stays as it is written.
const maxExponent = 400

// withoutExponent spells a number as PostgreSQL's numeric does: 1.50e1 is 15.0, and zero has no sign.
func withoutExponent(written string) string {
	unsigned, negative := strings.CutPrefix(written, "-")
	mantissa, power, _ := strings.Cut(strings.ToLower(unsigned), "e")
	exponent, err := strconv.Atoi(cmp.Or(power, "0"))
	if err != nil || exponent > maxExponent || exponent < -maxExponent {
		return written
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	places := len(fraction) - exponent
	digits := strings.TrimLeft(whole+fraction+strings.Repeat("0", max(-places, 0)), "0")
	places, negative = max(places, 0), negative && digits != ""

	digits = strings.Repeat("0", max(places+1-len(digits), 0)) + digits
	if point := len(digits) - places; places > 0 {
		digits = digits[:point] + "." + digits[point:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}
