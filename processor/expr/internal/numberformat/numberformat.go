// Package numberformat writes numbers in the patterns of PostgreSQL's to_char, such as FM$999,990.00, as it does in the locale C.
package numberformat

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Pattern says how a number is written. In its digits, a 0 is shown even if the number has no such digit.
type Pattern struct {
	trims          bool // FM: no padding
	prefix, suffix string
	whole          string // 9, 0 and commas
	point          bool
	places         string // 9 and 0
	sign           sign
}

// sign says where the sign is written, and how.
type sign string

const (
	minusBefore sign = ""
	signBefore  sign = "S" // plus or minus
	signAfter   sign = "trailing S"
	minusAfter  sign = "MI"
	brackets    sign = "PR"
)

// text matches what is copied: anything in double quotes, and the characters that mean nothing in a pattern.
const text = `((?:"[^"\\]*"|[^"\\a-zA-Z0-9.,])*)`

var form = regexp.MustCompile(`^(?i)(FM)?` + text + `(S)?([90][90,G]{0,99})(?:([.D])([90]{0,38}))?(S|MI|PR)?` + text + `$`)

// Compile reads a pattern, and reports whether it is one.
func Compile(s string) (Pattern, bool) {
	m := form.FindStringSubmatch(s)
	if m == nil || (m[3] != "" && m[7] != "") {
		return Pattern{}, false
	}
	p := Pattern{
		trims: m[1] != "", prefix: strings.ReplaceAll(m[2], `"`, ""), suffix: strings.ReplaceAll(m[8], `"`, ""),
		whole: strings.ReplaceAll(strings.ToUpper(m[4]), "G", ","), point: m[5] != "", places: m[6], sign: sign(strings.ToUpper(m[3] + m[7])),
	}
	if p.sign == signBefore && m[3] == "" {
		p.sign = signAfter
	}
	return p, !strings.HasSuffix(p.whole, ",") && p.point == (p.places != "")
}

// Exact writes an integer or a decimal, which is given as its digits. Halves round away from zero.
func (p Pattern) Exact(digits string) string {
	n, _ := new(big.Rat).SetString(digits)
	rounded := n.FloatString(len(p.places))
	if strings.Trim(rounded, "-0.") == "" {
		rounded = strings.TrimPrefix(rounded, "-")
	}
	return p.write(rounded)
}

// Float writes a float, with no more places than its precision has.
func (p Pattern) Float(f float64) string {
	const precision = 15
	whole := strings.TrimPrefix(strconv.FormatFloat(f, 'f', 0, 64), "-")
	p.places = p.places[:min(len(p.places), max(precision-len(whole), 0))]
	p.point = p.places != ""
	return p.write(strconv.FormatFloat(f, 'f', len(p.places), 64))
}

// write takes a number that is rounded to the pattern's places.
func (p Pattern) write(number string) string {
	number, negative := strings.CutPrefix(number, "-")
	whole, places, _ := strings.Cut(number, ".")
	if room := len(p.whole) - strings.Count(p.whole, ","); len(whole) > room {
		whole, places = strings.Repeat("#", room), strings.Repeat("#", len(places))
	}
	if p.trims {
		places = places[:max(len(strings.TrimRight(places, "0")), strings.LastIndexByte(p.places, '0')+1)]
	}
	if whole == "0" && places != "" {
		whole = ""
	}
	digits := p.grouped(whole)
	padding := ""
	if !p.trims {
		padding = strings.Repeat(" ", len(p.whole)-len(digits))
	}
	if p.point {
		digits += "." + places
	}
	before, after := p.signs(negative)
	return p.prefix + padding + before + digits + after + p.suffix
}

// grouped returns the digits before the point with their commas, and with the zeros that the pattern asks for.
func (p Pattern) grouped(whole string) (digits string) {
	for i := len(p.whole) - 1; whole != "" || strings.Contains(p.whole[:i+1], "0"); i-- {
		switch {
		case p.whole[i] == ',':
			digits = "," + digits
		case whole == "":
			digits = "0" + digits
		default:
			digits = whole[len(whole)-1:] + digits
			whole = whole[:len(whole)-1]
		}
	}
	return digits
}

// signs returns what stands before and after the digits.
func (p Pattern) signs(negative bool) (before, after string) {
	blank := " "
	if p.trims {
		blank = ""
	}
	minus, plusOrMinus, opening, closing := blank, "+", blank, blank
	if negative {
		minus, plusOrMinus, opening, closing = "-", "-", "<", ">"
	}
	switch p.sign {
	case signBefore:
		return plusOrMinus, ""
	case signAfter:
		return "", plusOrMinus
	case minusAfter:
		return "", minus
	case brackets:
		return opening, closing
	}
	return minus, ""
}
