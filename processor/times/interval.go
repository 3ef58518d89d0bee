package times

import (
	"fmt"
	"strconv"
	"strings"
)

const microsPerDay = 24 * 3600 * 1_000_000

// IntervalText writes some microseconds as PostgreSQL writes the difference of two times: 1 day 02:00:00.5.
func IntervalText(us int64) string {
	days := us / microsPerDay
	rest := us % microsPerDay
	var parts []string
	switch {
	case days == 1:
		parts = append(parts, "1 day")
	case days != 0:
		parts = append(parts, fmt.Sprint(days, " days"))
	}
	if rest != 0 || days == 0 {
		sign := ""
		if rest < 0 {
			sign = "-"
			rest = -rest
		}
		clock := fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, rest/3600e6, rest/60e6%60, rest/1e6%60, rest%1e6)
		parts = append(parts, strings.TrimSuffix(strings.TrimRight(clock, "0"), "."))
	}
	return strings.Join(parts, " ")
}

// ParseInterval undoes IntervalText. It reports false for any text that this does not write.
func ParseInterval(s string) (us int64, ok bool) {
	number := func(digits string) int64 {
		n, _ := strconv.ParseInt(digits, 10, 64) // the comparison at the end finds what is wrong
		return n
	}
	rest := strings.ReplaceAll(s, "-", "")
	if days, clock, found := strings.Cut(rest, " day"); found {
		us = number(days) * microsPerDay
		rest = strings.TrimLeft(clock, "s ")
	}
	if clock, fraction, _ := strings.Cut(rest, "."); len(clock) == len("00:00:00") {
		us += number(clock[:2])*3600e6 + number(clock[3:5])*60e6 + number(clock[6:])*1e6 + number((fraction + "000000")[:6])
	}
	if strings.HasPrefix(s, "-") {
		us = -us
	}
	return us, IntervalText(us) == s
}
