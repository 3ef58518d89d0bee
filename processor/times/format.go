package times

import (
	"errors"
	"math"

	"github.com/watershed-db/watershed/crdt"
)

// Event times lie in the years 1 to 9999.
const (
	Min = -62135596800000 // 0001-01-01T00:00:00Z
	Max = 253402300799999 // 9999-12-31T23:59:59.999Z
)

// ErrTime is returned for a value that is not a valid event time in a format.
var ErrTime = errors.New("not a timestamp in the declared format, or outside the years 1 to 9999")

// unit is the unit of numbers that are times.
type unit struct {
	perMilli int64 // units a millisecond, for units finer than it
	millis   int64 // milliseconds a unit, for units no finer; 0 for texts
}

var units = map[string]unit{"s": {1, 1000}, "ms": {1, 1}, "us": {1000, 1}, "ns": {1_000_000, 1}}

// InRange reports whether milliseconds since 1970 lie in the years 1 to 9999.
func InRange(ms int64) bool { return ms >= Min && ms <= Max }

func checked(ms int64) (int64, error) {
	if !InRange(ms) {
		return 0, ErrTime
	}
	return ms, nil
}

// number converts a number of units. A CSV field without a type is read as the number it spells.
func (u *unit) number(v crdt.Value) (int64, error) {
	if v.Kind() == crdt.KindRaw {
		n, ok := crdt.Raw(v.Text()).Spelled() // whatever the notation of other columns
		if !ok {
			return 0, ErrTime
		}
		v = n
	}
	switch v.Kind() {
	case crdt.KindInt:
		i := v.Int()
		if u.millis == 1 && u.perMilli == 1 {
			return checked(i)
		}
		if u.millis > 1 && (i < Min/u.millis || i > Max/u.millis) {
			return 0, ErrTime
		}
		return checked(FloorDiv(i*u.millis, u.perMilli))
	case crdt.KindFloat:
		return u.float(v.Float())
	case crdt.KindDecimal:
		return u.number(crdt.Raw(string(v.AppendJSON(nil))))
	}
	return 0, ErrTime
}

// float converts a number of units with a fraction.
func (u *unit) float(v float64) (int64, error) {
	n := math.Floor(v)
	if u.millis > 1 {
		n = millisOf(v)
	}
	if math.Abs(n) < 1<<63 {
		return checked(FloorDiv(int64(n), u.perMilli))
	}
	if n = math.Floor(n / float64(u.perMilli)); math.Abs(n) < 1<<63 {
		return checked(int64(n))
	}
	return 0, ErrTime
}

// millisOf cuts seconds to milliseconds. Seconds written to the millisecond mean exactly that, although the nearest float
// is usually slightly off.
func millisOf(s float64) float64 {
	n := float64(s * 1000)
	if r := math.Round(n); float64(r/1000) == s {
		return r
	}
	n = math.Floor(n)
	if float64(n/1000) > s {
		n--
	}
	return n
}

// FloorDiv divides a number of units by a positive one, towards the past.
func FloorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// rfc3339 reads the common spelling of RFC 3339 in UTC or with an offset. What it does not take may still be one.
func rfc3339(s string) (int64, bool) {
	if len(s) < len("2006-01-02T15:04:05Z") || s[4] != '-' || s[7] != '-' || s[10] != 'T' || s[13] != ':' || s[16] != ':' {
		return 0, false
	}
	var c civil
	bad := false
	two := func(i int) int {
		a, b := s[i]-'0', s[i+1]-'0'
		bad = bad || a > 9 || b > 9
		return int(a)*10 + int(b)
	}
	c.year, c.month, c.day = two(0)*100+two(2), two(5), two(8)
	c.hour, c.minute, c.second = two(11), two(14), two(17)
	if bad || !c.valid() {
		return 0, false
	}
	i := 19
	if s[i] == '.' {
		i++
		start := i
		for scale := 100; i < len(s) && s[i]-'0' <= 9; i++ {
			c.milli += int(s[i]-'0') * scale
			scale /= 10
		}
		if i == start || i-start > 9 || i == len(s) {
			return 0, false
		}
	}
	ms := c.unixMilli()
	if s[i] == 'Z' && i+1 == len(s) {
		return ms, true
	}
	if i+6 != len(s) || s[i] != '+' && s[i] != '-' || s[i+3] != ':' {
		return 0, false
	}
	hours, minutes := two(i+1), two(i+4)
	if bad || hours > 23 || minutes > 59 {
		return 0, false
	}
	offset := int64(hours*60+minutes) * 60_000
	if s[i] == '-' {
		offset = -offset
	}
	return ms - offset, true
}

// civil is a date and time of day without a zone.
type civil struct{ year, month, day, hour, minute, second, milli int }

var monthDays = [...]int{0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

func (c *civil) valid() bool {
	if c.month < 1 || c.month > 12 || c.day < 1 || c.hour > 23 || c.minute > 59 || c.second > 59 {
		return false
	}
	days := monthDays[c.month]
	if c.month == 2 && (c.year%4 == 0 && c.year%100 != 0 || c.year%400 == 0) {
		days++
	}
	return c.day <= days
}

// unixMilli returns c's time in UTC. c is valid; the days are counted from March in eras of 400 years.
func (c *civil) unixMilli() int64 {
	y, m := c.year, c.month
	if m <= 2 {
		y--
		m += 12
	}
	era := y / 400
	if y < 0 {
		era = -1
	}
	y -= era * 400
	day := (153*(m-3)+2)/5 + c.day - 1
	days := era*146097 + y*365 + y/4 - y/100 + day - 719468
	return int64(days)*86_400_000 + int64(c.hour*3_600_000+c.minute*60_000+c.second*1000+c.milli)
}

// step is a piece of a layout: a number of a civil time, or text that stands for itself.
type step struct {
	part  byte // Y, M, D, h, m or s; 0 for a literal byte
	least int  // digits
	most  int
	text  byte
}

// compile cuts a layout into steps, or returns nil if it has a part that the fast path does not know.
func compile(layout string) []step {
	known := []struct {
		text string
		step step
	}{
		{"2006", step{'Y', 4, 4, 0}}, {"01", step{'M', 2, 2, 0}}, {"02", step{'D', 2, 2, 0}}, {"15", step{'h', 1, 2, 0}},
		{"04", step{'m', 2, 2, 0}}, {"05", step{'s', 2, 2, 0}}, {"1", step{'M', 1, 2, 0}}, {"2", step{'D', 1, 2, 0}},
		{"4", step{'m', 1, 2, 0}}, {"5", step{'s', 1, 2, 0}},
	}
	var steps []step
next:
	for len(layout) > 0 {
		for _, k := range known {
			if len(layout) >= len(k.text) && layout[:len(k.text)] == k.text {
				steps = append(steps, k.step)
				layout = layout[len(k.text):]
				continue next
			}
		}
		switch c := layout[0]; c {
		case '-', '/', ':', ' ', 'T':
			steps = append(steps, step{text: c})
			layout = layout[1:]
		default:
			return nil
		}
	}
	return steps
}

func readSteps(steps []step, s string) (c civil, ok bool) {
	c = civil{month: 1, day: 1}
	i := 0
	for _, st := range steps {
		if st.part == 0 {
			if i == len(s) || s[i] != st.text {
				return c, false
			}
			i++
			continue
		}
		start, n := i, 0
		for i < len(s) && i-start < st.most && s[i]-'0' <= 9 {
			n = n*10 + int(s[i]-'0')
			i++
		}
		if i-start < st.least {
			return c, false
		}
		switch st.part {
		case 'Y':
			c.year = n
		case 'M':
			c.month = n
		case 'D':
			c.day = n
		case 'h':
			c.hour = n
		case 'm':
			c.minute = n
		case 's':
			c.second = n
		}
	}
	return c, i == len(s) && c.valid()
}
