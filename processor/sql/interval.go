package sql

import (
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
)

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// units has what one of each unit is.
var units = func() map[string]Interval {
	all := make(map[string]Interval)
	for names, one := range map[string]Interval{
		"ms msec msecs millisecond milliseconds": {Millis: 1},
		"s sec secs second seconds":              {Millis: second},
		"m min mins minute minutes":              {Millis: minute},
		"h hr hrs hour hours":                    {Millis: hour},
		"d day days":                             {Millis: day},
		"w week weeks":                           {Millis: 7 * day},
		"mon mons month months":                  {Months: 1},
		"quarter quarters":                       {Months: 3},
		"y yr yrs year years":                    {Months: 12},
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = one
		}
	}
	return all
}()

// Bounds of an interval: about ten thousand years.
const maxMonths, maxMillis = 120_000, 3_660_000 * day

var (
	clockPart = regexp.MustCompile(`^\s*([+-]?)(\d{1,9}):(\d\d)(?::(\d\d(?:\.\d{1,9})?))?`)
	unitPart  = regexp.MustCompile(`^\s*([+-]?\d{1,18}(?:\.\d{1,9})?)\s*([a-z]+)`)
)

// interval reads INTERVAL '4' SECOND or INTERVAL '4 seconds'.
func (p *parser) interval() *Interval {
	at, amount := p.advance().Pos, p.advance().text
	t := p.next()
	plain := strings.Trim(amount, "+-.0123456789 ") == ""
	if t.kind != word || units[t.text] == (Interval{}) || (!plain && !p.peek(1).is("to") && !p.peek(1).is("(")) {
		return intervalOf(at, amount)
	}
	first := p.intervalField()
	if p.take("to") {
		return intervalOf(at, spellFields(at, amount, first, p.intervalField()))
	}
	return intervalOf(at, amount+" "+first)
}

// intervalField reads a unit. Its precision, as in DAY(3), only bounds the digits that may be written.
func (p *parser) intervalField() string {
	unit := p.label("a unit such as SECOND").Text
	if p.sees("(") {
		enclosed(p, p.constant)
	}
	return unit
}

var intervalFields = []string{"year", "month", "day", "hour", "minute", "second"}

// spellFields turns '1 02:30' DAY TO MINUTE into '1 day 02 hour 30 minute'.
func spellFields(at Pos, written, first, last string) string {
	sign := ""
	if strings.HasPrefix(written, "-") {
		sign = "-"
	}
	amounts := strings.FieldsFunc(written, func(r rune) bool { return strings.ContainsRune("+-: ", r) })
	from := slices.Index(intervalFields, first)
	if from < 0 || len(amounts) != slices.Index(intervalFields, last)-from+1 {
		fail(at, WrongValue, "a number for each unit: INTERVAL '1 02:30' DAY TO MINUTE", "%s is no interval", token{kind: word, written: written})
	}
	for i, amount := range amounts {
		amounts[i] = sign + amount + " " + intervalFields[from+i]
	}
	return strings.Join(amounts, " ")
}

// intervalOf returns the interval that a text such as '1 day 2 hours' or '01:30:00' spells.
func intervalOf(at Pos, written string) *Interval {
	wrong := func(expected string) {
		fail(at, WrongValue, expected, "%s is no interval", token{kind: word, written: written})
	}
	var months, millis big.Rat
	var days int64
	add := func(amount string, unit Interval) {
		n, _ := new(big.Rat).SetString(amount)
		if whole, _ := n.Float64(); math.Abs(whole) <= maxMillis/day {
			days += int64(whole * float64(unit.Millis/day))
		}
		months.Add(&months, new(big.Rat).Mul(n, big.NewRat(unit.Months, 1)))
		millis.Add(&millis, n.Mul(n, big.NewRat(unit.Millis, 1)))
	}
	for rest, first := strings.ToLower(strings.TrimSpace(written)), true; rest != "" || first; first = false {
		if m := clockPart.FindStringSubmatch(rest); m != nil {
			for i, unit := range []int64{hour, minute, second} {
				add(m[1]+"0"+m[2+i], Interval{Millis: unit})
			}
			rest = rest[len(m[0]):]
			continue
		}
		m := unitPart.FindStringSubmatch(rest)
		if m == nil || units[m[2]] == (Interval{}) || len(written) > 200 {
			wrong("INTERVAL '30' SECOND or INTERVAL '1 day 2 hours'")
		}
		add(m[1], units[m[2]])
		rest = rest[len(m[0]):]
	}
	if !months.IsInt() || !millis.IsInt() {
		wrong("whole months and milliseconds")
	}
	if months.Num().CmpAbs(big.NewInt(maxMonths)) > 0 || millis.Num().CmpAbs(big.NewInt(maxMillis)) > 0 {
		wrong("at most 10,000 years")
	}
	return &Interval{at, months.Num().Int64(), millis.Num().Int64(), days}
}

// AsInterval returns the interval that an expression is, or that a text in quotes spells.
func AsInterval(e Expr) (*Interval, bool) {
	if l, ok := e.(*Literal); ok && l.Kind == String && !strings.Contains(l.Text, "'") {
		spelled, _ := ParseExpr("INTERVAL '" + l.Text + "'")
		if i, ok := spelled.(*Interval); ok {
			i.Pos = l.Pos
			return i, true
		}
	}
	i, ok := e.(*Interval)
	return i, ok
}
