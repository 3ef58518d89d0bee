// Package interval reads intervals as PostgreSQL spells them, such as '1 day 2 hours' or '01:30:00'.
package interval

import (
	"math"
	"math/big"
	"regexp"
	"strings"
)

// Interval is a length of time. A day is 24 hours.
type Interval struct {
	Months, Millis int64
	Days           int64 // the part of Millis that is written as whole days or weeks
}

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// Units has what one of each unit is, by all its names.
var Units = func() map[string]Interval {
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

// maxBytes bounds its text.
const maxBytes = 200

var (
	clockPart = regexp.MustCompile(`^\s*([+-]?)(\d{1,9}):(\d\d)(?::(\d\d(?:\.\d{1,9})?))?`)
	unitPart  = regexp.MustCompile(`^\s*([+-]?\d{1,18}(?:\.\d{1,9})?)\s*([a-z]+)`)
)

// Parse returns the interval that a text spells. If it spells none, expected says what it should be.
func Parse(written string) (_ Interval, expected string) {
	const example = "INTERVAL '30' SECOND or INTERVAL '1 day 2 hours'"
	if len(written) > maxBytes {
		return Interval{}, example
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
		if m == nil || Units[m[2]] == (Interval{}) {
			return Interval{}, example
		}
		add(m[1], Units[m[2]])
		rest = rest[len(m[0]):]
	}
	switch {
	case !months.IsInt() || !millis.IsInt():
		return Interval{}, "whole months and milliseconds"
	case months.Num().CmpAbs(big.NewInt(maxMonths)) > 0 || millis.Num().CmpAbs(big.NewInt(maxMillis)) > 0:
		return Interval{}, "at most 10,000 years"
	}
	return Interval{Months: months.Num().Int64(), Millis: millis.Num().Int64(), Days: days}, ""
}
