package times

// maxDays is above the number of every date up to the year 9999. As milliseconds, it is 50 minutes.
const maxDays = 3e6

// Fit returns the microseconds of a number of ms, us or ns since 1970. Where that unit gives no time in the years 1 to 9999, it takes the
// next finer one that does. In place of ms, it takes days where those give one.
func Fit(n int64, unit string) (us int64, ok bool) {
	switch {
	case unit == "ms" && FitsCoarser(n, unit):
		us = n * 24 * 3600 * 1e6
	case unit == "ms" && InRange(n):
		us = n * 1000
	case unit != "ns" && InRange(n/1000):
		us = n
	default:
		us = FloorDiv(n, 1000)
	}
	return us, InRange(FloorDiv(us, 1000))
}

// FitsCoarser reports whether a number of ms, us or ns is another time in the years 1 to 9999 if it counts the next coarser unit. That of
// ms is days.
func FitsCoarser(n int64, unit string) bool {
	switch unit {
	case "ms":
		return n != 0 && -maxDays < n && n < maxDays
	case "us":
		return n != 0 && InRange(n)
	}
	return n != 0 && InRange(n/1000)
}

// LooksLikeNanos reports whether a number is a time from 1980 to 2261 in nanoseconds. In microseconds it would be one from the year
// 11969 to 293,000, which spares the two that databases use for "never": the year 10000, and the last of PostgreSQL.
func LooksLikeNanos(n int64) bool {
	const from1980, until2261 = 315_532_800e9, 9_183_110_400e9
	return from1980 <= n && n < until2261
}

// IsFarDate reports whether a date's number counts days beyond the years 1 to 9999. Kafka Connect's dates have 32 bits, and Debezium
// writes infinity as one of them. A midnight in milliseconds is taken for that.
func IsFarDate(n int64) bool {
	const day = 24 * 3600 * 1000
	return n == int64(int32(n)) && n%day != 0 && !InRange(n*day)
}
