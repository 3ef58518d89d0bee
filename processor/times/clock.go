package times

import (
	"fmt"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// Clock says how event times are read: texts as ISO 8601 writes them, or in a layout, local ones in a zone; and numbers of a
// unit, which may come as texts.
//
// It is not safe for concurrent use. A local time that a clock change skips moves forward by the size of the change. One
// that occurs twice means the first.
type Clock struct {
	// Integers lets the layout read the digits of an integer, such as 2026030109.
	Integers bool

	unit
	layout string
	zone   *time.Location
	steps  []step // what the layout is made of, where the fast path knows all of it
	named  bool   // the layout has the name of a zone
	// What local clocks show from one time to another, in ms since 1970 as if they showed UTC, is that far ahead of UTC. It is a cache.
	steady struct{ from, to, offset int64 }
}

// NewClock returns the clock of a unit (s, ms, us, ns), or of a layout, or of ISO 8601 where both are empty. Times without an offset
// are of the zone.
func NewClock(unit, layout string, zone *time.Location) (*Clock, error) {
	c := new(Clock)
	if unit != "" {
		var ok bool
		c.unit, ok = units[unit]
		if !ok {
			return nil, fmt.Errorf("time unit %q: want s, ms, us or ns", unit)
		}
		return c, nil
	}
	c.layout, c.zone = layout, zone
	if layout != "" {
		c.steps = compile(layout)
		c.named = namesZone(layout)
	}
	return c, nil
}

func namesZone(layout string) bool {
	for i := 0; i+3 <= len(layout); i++ {
		if layout[i:i+3] == "MST" {
			return true
		}
	}
	return false
}

// Parse returns the event time that v stands for, in milliseconds; finer parts are cut off (towards the past). It fails with
// ErrTime.
func (c *Clock) Parse(v crdt.Value) (int64, error) {
	text := v.Kind() == crdt.KindText || v.Kind() == crdt.KindRaw
	if c.millis > 0 {
		if text {
			v = crdt.Raw(trimSpaces(v.Text()))
		}
		return c.number(v)
	}
	if c.Integers && v.Kind() == crdt.KindInt {
		return c.Parse(crdt.Text(strconv.FormatInt(v.Int(), 10)))
	}
	if !text {
		return 0, ErrTime
	}
	s := v.Text()
	if c.layout == "" {
		if ms, ok := rfc3339(s); ok {
			return checked(ms)
		}
		if ms, ok := c.iso8601(trimSpaces(s)); ok {
			return checked(ms)
		}
		return 0, ErrTime
	}
	if c.steps != nil {
		if l, ok := readSteps(c.steps, s); ok {
			return checked(c.local(l))
		}
	}
	return c.byLayout(s)
}

// byLayout reads s as package time does, which knows more layouts than the compiled steps.
func (c *Clock) byLayout(s string) (int64, error) {
	t, err := time.ParseInLocation(c.layout, s, time.UTC)
	if err != nil {
		return 0, ErrTime
	}
	name, offset := t.Zone()
	switch {
	case c.named:
		if name != "UTC" && name != "GMT" || offset != 0 {
			return 0, ErrTime
		}
	case t.Location() == time.UTC && !hasOffset(c.layout):
		return checked(c.local(civilOf(t)))
	}
	return checked(t.UnixMilli())
}

// hasOffset reports whether a layout of package time has an offset from UTC.
func hasOffset(layout string) bool {
	for i := 0; i+3 <= len(layout); i++ {
		if s := layout[i : i+3]; (s[0] == '-' || s[0] == 'Z') && s[1:] == "07" {
			return true
		}
	}
	return false
}

func civilOf(t time.Time) civil {
	return civil{t.Year(), int(t.Month()), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond() / 1e6}
}

// local returns the time at which clocks of the zone show l.
func (c *Clock) local(l civil) int64 { return c.FromLocal(l.unixMilli()) }

// FromLocal returns the time at which clocks of the zone show what clocks in UTC show at a time.
func (c *Clock) FromLocal(at int64) int64 {
	if c.zone == time.UTC || c.zone == nil {
		return at
	}
	if s := &c.steady; at >= s.from && at < s.to {
		return at - s.offset
	}
	const day = 24 * 3600 * 1000
	offset := func(ms int64) int64 {
		_, seconds := time.UnixMilli(ms).In(c.zone).Zone()
		return int64(seconds) * 1000
	}
	before, after := offset(at-day), offset(at+day)
	if before == after || offset(at-before) == before {
		if from, to := time.UnixMilli(at - before).In(c.zone).ZoneBounds(); before == after && !from.IsZero() && !to.IsZero() {
			c.steady.from, c.steady.to, c.steady.offset = from.UnixMilli()+before+day, to.UnixMilli()+before-day, before
		}
		return at - before
	}
	if offset(at-after) == after {
		return at - after
	}
	return at - before // the clocks skip it
}

// iso8601 reads a date with or without a time of day, as ISO 8601 and RFC 3339 write them: a space may stand for the T, seconds and
// the offset may be missing, and the offset may lack its colon or minutes.
func (c *Clock) iso8601(s string) (int64, bool) {
	p := scanner{s: s}
	l := civil{year: p.digits(4)}
	dash := p.byte()
	l.month = p.digits(2)
	if dash != '-' && dash != '/' || p.byte() != dash {
		return 0, false
	}
	l.day = p.digits(2)
	if p.at == len(s) && !p.bad {
		return c.local(l), l.valid()
	}
	if t := p.byte(); t != 'T' && t != 't' && t != ' ' {
		return 0, false
	}
	l.hour = p.digits(2)
	if p.byte() != ':' {
		return 0, false
	}
	l.minute = p.digits(2)
	if p.next() == ':' {
		p.at++
		l.second = p.digits(2)
		if p.next() == '.' {
			p.at++
			l.milli = p.fraction()
		}
	}
	leap := l.second == 60
	if leap {
		l.second, l.milli = 59, 999
	}
	if p.bad || !l.valid() {
		return 0, false
	}
	offset, has := p.offset()
	if p.bad || p.at != len(s) {
		return 0, false
	}
	ms := l.unixMilli() - offset
	if !has {
		ms = c.local(l)
	}
	return ms, !leap || endsMonth(ms)
}

// endsMonth reports whether ms lies in the last second of a month in UTC, the only place where a leap second can follow.
// That has no time of its own, and counts as the end of that second.
func endsMonth(ms int64) bool {
	t := time.UnixMilli(ms + 1).UTC()
	return t.Day() == 1 && t.Hour() == 0 && t.Minute() == 0 && t.Second() == 0
}

// scanner reads a text from its beginning. What does not fit makes it bad.
type scanner struct {
	s   string
	at  int
	bad bool
}

// next returns the next byte without consuming it, 0 at the end.
func (p *scanner) next() byte {
	if p.at < len(p.s) {
		return p.s[p.at]
	}
	return 0
}

func (p *scanner) byte() byte {
	b := p.next()
	p.at++
	return b
}

// digits reads a number of exactly n digits.
func (p *scanner) digits(n int) int {
	v := 0
	for range n {
		b := p.byte()
		p.bad = p.bad || b-'0' > 9
		v = v*10 + int(b-'0')
	}
	return v
}

// fraction reads the digits after a decimal point as milliseconds.
func (p *scanner) fraction() int {
	ms, start := 0, p.at
	for scale := 100; p.next()-'0' <= 9; p.at++ {
		ms += int(p.next()-'0') * scale
		scale /= 10
	}
	p.bad = p.bad || p.at == start
	return ms
}

// offset reads an offset from UTC in milliseconds, if there is one: Z, UTC, GMT, +02:00, +0200 or +02, a space before it or not.
func (p *scanner) offset() (ms int64, has bool) {
	if p.next() == ' ' {
		p.at++
		p.bad = p.at == len(p.s)
	}
	switch rest := p.s[min(p.at, len(p.s)):]; rest {
	case "":
		return 0, false
	case "Z", "z", "UTC", "GMT":
		p.at += len(rest)
		return 0, true
	}
	sign := p.byte()
	hours, minutes := p.digits(2), 0
	if p.next() == ':' {
		p.at++
		minutes = p.digits(2)
	} else if p.at < len(p.s) {
		minutes = p.digits(2)
	}
	p.bad = p.bad || sign != '+' && sign != '-' || hours > 23 || minutes > 59
	ms = int64(hours*60+minutes) * 60_000
	if sign == '-' {
		ms = -ms
	}
	return ms, true
}

func trimSpaces(s string) string {
	for s != "" && s[0] == ' ' {
		s = s[1:]
	}
	for s != "" && s[len(s)-1] == ' ' {
		s = s[:len(s)-1]
	}
	return s
}
