// Package times reads and writes times, as milliseconds since 1970 in the years 1 to 9999. The package is pure.
package times

import "time"

// Text writes a time in the form 2026-03-05T09:00:00.000Z, which sorts as time does.
func Text(ms int64) string {
	t := time.UnixMilli(ms).UTC()
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	milli := t.Nanosecond() / 1e6
	b := [...]byte{4: '-', 7: '-', 10: 'T', 13: ':', 16: ':', 19: '.', 23: 'Z'}
	putTwo := func(at, n int) {
		b[at] = '0' + byte(n/10)
		b[at+1] = '0' + byte(n%10)
	}
	putTwo(0, year/100%100)
	putTwo(2, year%100)
	putTwo(5, int(month))
	putTwo(8, day)
	putTwo(11, hour)
	putTwo(14, minute)
	putTwo(17, second)
	putTwo(20, milli/10)
	b[22] = '0' + byte(milli%10)
	return string(b[:])
}

// ToLocal returns what the clocks of a zone show at a time, counted as if they showed UTC.
func ToLocal(ms int64, zone *time.Location) int64 {
	_, seconds := time.UnixMilli(ms).In(zone).Zone()
	return ms + int64(seconds)*1000
}

// FromLocal undoes ToLocal, as a Clock does.
func FromLocal(local int64, zone *time.Location) int64 {
	c := Clock{zone: zone}
	return c.FromLocal(local)
}

// MaxLayout bounds the bytes of a layout.
const MaxLayout = 100

// KeepsDate reports whether a layout of package time has a year, a month and a day.
func KeepsDate(layout string) bool {
	at, err := time.ParseInLocation(layout, time.Date(2017, 11, 23, 13, 47, 58, 0, time.UTC).Format(layout), time.UTC)
	year, month, day := at.Date()
	return err == nil && year == 2017 && month == 11 && day == 23
}

// IsDate reports whether a month of a year has a day.
func IsDate(year, month, day int) bool { return (&civil{year: year, month: month, day: day}).valid() }
