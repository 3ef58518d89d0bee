// Package javatime writes and reads times in the patterns of Java, such as yyyy-MM-dd HH:mm:ss, as Flink does in an American locale.
package javatime

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Pattern is a list of fields and texts.
type Pattern []field

// field is a letter that is written count times, or else a text.
type field struct {
	letter byte
	count  int
	text   string
}

// longest has how often each letter may be written.
var longest = map[byte]int{'y': 4, 'Y': 4, 'M': 4, 'w': 2, 'd': 2, 'D': 3, 'E': 4, 'a': 1, 'H': 2, 'h': 2, 'm': 2, 's': 2, 'S': 9, 'X': 3, 'Z': 3}

// Compile reads a pattern. One that times are read by may have fewer letters.
func Compile(s string, reads bool) (p Pattern, err error) {
	quoted := false
	for s != "" {
		f := field{text: s[:1]}
		size := 1
		switch c := s[0]; {
		case strings.HasPrefix(s, "''"):
			size = 2
		case c == '\'':
			quoted = !quoted
			f.text = ""
		case !quoted && ((c|' ' >= 'a' && c|' ' <= 'z') || strings.Contains("[]{}#", f.text)):
			size = len(s) - len(strings.TrimLeft(s, f.text))
			if size > longest[c] || (reads && (strings.Contains("YwDE", f.text) || (c == 'y' && size != 4))) {
				return nil, fmt.Errorf("%s in a date and time pattern is not supported", s[:size])
			}
			f = field{letter: c, count: size}
		}
		p = append(p, f)
		s = s[size:]
	}
	if quoted {
		return nil, errors.New("a quote in the date and time pattern is never closed")
	}
	return p, nil
}

// HasOffset reports whether the pattern has an offset from UTC.
func (p Pattern) HasOffset() bool {
	return slices.ContainsFunc(p, func(f field) bool { return f.letter == 'X' || f.letter == 'Z' })
}

// layout returns the layout in package time of a field that is no number, and else "".
func (f field) layout() string {
	switch {
	case f.letter == 'M' && f.count == 3:
		return "Jan"
	case f.letter == 'M' && f.count == 4:
		return "January"
	case f.letter == 'E' && f.count == 4:
		return "Monday"
	case f.letter == 'E':
		return "Mon"
	case f.letter == 'a':
		return "PM"
	case f.letter == 'Z':
		return "-0700"
	case f.letter == 'X':
		return [...]string{"Z07", "Z0700", "Z07:00"}[f.count-1]
	}
	return ""
}

func (f field) isNumber() bool { return f.letter != 0 && f.layout() == "" }

// Format writes a time.
func (p Pattern) Format(t time.Time) string {
	b := make([]byte, 0, 64)
	for _, f := range p {
		switch {
		case f.letter == 0:
			b = append(b, f.text...)
		case f.letter == 'S':
			b = append(b, strconv.Itoa(1e9 + t.Nanosecond())[1:1+f.count]...)
		case f.isNumber():
			n := f.of(t)
			if f.letter|' ' == 'y' && f.count == 2 {
				n %= 100
			}
			digits := strconv.Itoa(n)
			b = append(b, "000"[:max(f.count-len(digits), 0)]...)
			b = append(b, digits...)
		default:
			b = t.AppendFormat(b, f.layout())
		}
	}
	return string(b)
}

// of returns the number that a field shows. A week belongs to the year of its Saturday.
func (f field) of(t time.Time) int {
	saturday := func() time.Time { return t.AddDate(0, 0, int(time.Saturday-t.Weekday())) }
	switch f.letter {
	case 'y':
		return t.Year()
	case 'Y':
		return saturday().Year()
	case 'M':
		return int(t.Month())
	case 'w':
		return (saturday().YearDay() + 6) / 7
	case 'd':
		return t.Day()
	case 'D':
		return t.YearDay()
	case 'H':
		return t.Hour()
	case 'h':
		return (t.Hour()+11)%12 + 1
	case 'm':
		return t.Minute()
	}
	return t.Second()
}
