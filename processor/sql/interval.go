package sql

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/interval"
)

// interval reads INTERVAL '4' SECOND or INTERVAL '4 seconds'.
func (p *parser) interval() *Interval {
	at, amount := p.advance().Pos, p.advance().text
	t := p.next()
	plain := strings.Trim(amount, "+-.0123456789 ") == ""
	if t.kind != word || interval.Units[t.text] == (interval.Interval{}) || (!plain && !p.peek(1).is("to") && !p.peek(1).is("(")) {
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
	read, expected := interval.Parse(written)
	if expected != "" {
		fail(at, WrongValue, expected, "%s is no interval", token{kind: word, written: written})
	}
	return &Interval{at, read.Months, read.Millis, read.Days}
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
