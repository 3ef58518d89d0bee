package javatime

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// reading has the fields that a text has given, which may be out of their ranges.
type reading struct {
	year, month, day, hour, minute, second, nanos int

	clockHour, half int  // 1 to 12 and 0 or 12; -1 without
	offset          int  // in seconds
	zoned           bool // it has an offset
}

func newReading() reading { return reading{year: 1970, month: 1, day: 1, clockHour: -1, half: -1} }

// carried returns the time, with what is out of range carried into the next field.
func (r reading) carried() time.Time {
	return time.Date(r.year, time.Month(r.month), r.day, r.hour, r.minute, r.second, r.nanos, time.UTC)
}

func (r reading) hasDate() bool { return r.month >= 1 && r.month <= 12 && r.day >= 1 && r.day <= 31 }

// checked returns the time if all fields are in range. A day that the month lacks is its last.
func (r reading) checked() (time.Time, bool) {
	midnight := r.hour == 24 && r.minute+r.second+r.nanos == 0
	ok := r.hasDate() && (r.hour < 24 || midnight) && r.minute < 60 && r.second < 60 && r.clockHour <= 12
	r.day = min(r.day, reading{year: r.year, month: r.month + 1}.carried().Day())
	return r.carried(), ok
}

// read reads the fields of a pattern, and returns what is left of the text.
func (p Pattern) read(s string, lenient bool) (r reading, rest string, ok bool) {
	r = newReading()
	for i, f := range p {
		if lenient && f.letter != 0 {
			s = strings.TrimLeft(s, " \t")
		}
		switch {
		case f.letter == 0:
			s, ok = strings.CutPrefix(s, f.text)
		case f.isNumber():
			s, ok = r.readNumber(f, s, lenient, i+1 < len(p) && p[i+1].isNumber())
		default:
			s, ok = r.readWord(f, s, lenient)
		}
		if !ok {
			return r, s, false
		}
	}
	return r, s, true
}

// readNumber reads a field's digits. tight says that those of another one follow at once.
func (r *reading) readNumber(f field, s string, lenient, tight bool) (rest string, ok bool) {
	unsigned := s
	if lenient {
		unsigned = strings.TrimPrefix(s, "-")
	}
	size := len(s) - len(strings.TrimLeft(unsigned, "0123456789"))
	if tight || (!lenient && (f.count > 1 || f.letter == 'S')) {
		size = min(size, f.count)
	}
	wide, err := strconv.ParseInt(s[:size], 10, 32)
	switch n := int(wide); f.letter {
	case 'y':
		r.year = n
	case 'M':
		r.month = n
	case 'd':
		r.day = n
	case 'H':
		r.hour = n
	case 'h':
		r.clockHour = n
	case 'm':
		r.minute = n
	case 's':
		r.second = n
	default:
		r.nanos = nanosOf(s[:size])
		if lenient {
			r.nanos = n * 1e6
		}
	}
	return s[size:], err == nil && (lenient || size >= f.count)
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a part that is left out is 0
	return n
}

func nanosOf(fraction string) int { return number((fraction + "000000000")[:9]) }

// readWord reads the name of a month, AM or PM, or an offset.
func (r *reading) readWord(f field, s string, lenient bool) (rest string, ok bool) {
	for size := min(len(s), len("September")); size > 0; size-- {
		t, err := time.ParseInLocation(f.layout(), s[:size], time.UTC)
		switch {
		case err != nil, f.letter == 'M' && !lenient && t.Format(f.layout()) != s[:size]:
			continue
		case f.letter == 'M':
			r.month = int(t.Month())
		case f.letter == 'a':
			r.half = t.Hour()
		default:
			_, r.offset = t.Zone()
			r.zoned = true
		}
		return s[size:], true
	}
	return s, false
}

// The forms of times that need no pattern. Their groups are the fields from the year on.
var (
	jdbcForm      = regexp.MustCompile(`^\s*(\d{4})-(\d\d?)-(\d\d?)(?: (\d{1,9}):(\d{1,9}):(\d{1,9})(?:\.(\d{1,9}))?)?\s*$`)
	timestampForm = regexp.MustCompile(`^(\d{4})-(\d\d?)-(\d\d?)(?: (\d\d?):(\d\d?):(\d\d?)(?:\.(\d{0,9}))?)?$`)
	dateForm      = regexp.MustCompile(`^(\d{1,4})(?:-(\d{1,9})(?:-(\d{1,9}))?)?(?: |$)`)
)

func readForm(form *regexp.Regexp, s string) (reading, bool) {
	r := newReading()
	m := form.FindStringSubmatch(s)
	for i, to := range []*int{&r.year, &r.month, &r.day, &r.hour, &r.minute, &r.second} {
		if i+1 < len(m) && m[i+1] != "" {
			*to = number(m[i+1])
		}
	}
	if len(m) > 7 {
		r.nanos = nanosOf(m[7])
	}
	return r, m != nil
}

// Parse reads a whole text as Java's DateTimeFormatter does, or else as JDBC writes times. It ignores an offset, and an hour of the clock
// without AM or PM.
func (p Pattern) Parse(s string) (time.Time, bool) {
	t, _, ok := p.parse(s)
	return t, ok
}

// Instant is Parse that applies the offset.
func (p Pattern) Instant(s string) (time.Time, bool) {
	t, offset, ok := p.parse(s)
	return t.Add(-offset), ok
}

func (p Pattern) parse(s string) (local time.Time, offset time.Duration, ok bool) {
	r, rest, ok := p.read(s, false)
	if r.clockHour >= 0 && r.half >= 0 {
		r.hour = r.clockHour%12 + r.half
	}
	if t, valid := r.checked(); ok && valid && rest == "" {
		return t, time.Duration(r.offset) * time.Second, true
	}
	r, ok = readForm(jdbcForm, s)
	return r.carried(), 0, ok && r.hasDate()
}

// Scan reads the start of a text as Java's SimpleDateFormat does, which takes the 32nd of January for the 1st of February. Unless the text
// is zoned, t is what the clocks show.
func (p Pattern) Scan(s string) (t time.Time, zoned, ok bool) {
	r, _, ok := p.read(s, true)
	if r.clockHour == 12 {
		r.clockHour = 0
	}
	if r.clockHour >= 0 {
		r.hour = r.clockHour + max(r.half, 0)
	}
	r.second -= r.offset
	return r.carried(), r.zoned, ok
}

// Timestamp reads a date with or without a time of day, such as 2026-3-5 9:00:00.25.
func Timestamp(s string) (time.Time, bool) {
	r, ok := readForm(timestampForm, s)
	t, valid := r.checked()
	return t, ok && valid
}

// Date reads what stands before the first space as a year, a month or a date.
func Date(s string) (time.Time, bool) {
	r, ok := readForm(dateForm, s)
	t := r.carried()
	return t, ok && r.hasDate() && t.Day() == r.day
}
