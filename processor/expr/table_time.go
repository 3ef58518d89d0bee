package expr

import (
	"time"

	"github.com/watershed-db/watershed/processor/expr/internal/javatime"
	"github.com/watershed-db/watershed/processor/times"
)

// timeFunctions are those of times.
var timeFunctions = []function{
	{
		name: "timestamp", usage: `timestamp(x) or timestamp(x, "ms")`,
		takes: []Type{moment, Text}, optional: 1, gives: Text, time: true, evaluate: fnTimestamp, prepare: checkUnit,
		doc:   "x converted to a time. With a unit (`s`, `ms`, `us` or `ns`), x may also be a number of such units since the Unix epoch",
		inSQL: "`x::timestamptz`, `to_timestamp(seconds)`",
	},
	{
		name: "millis", usage: "millis(time)", takes: []Type{moment}, gives: Number, numbers: Integers, evaluate: fnMillis,
		doc: "the milliseconds since the Unix epoch. Use it for arithmetic: one hour after t is `timestamp(millis(t) + 3600000, \"ms\")`",
		sql: []string{"unix_millis"}, inSQL: "also `extract(epoch FROM t)`, in seconds, and `t + INTERVAL '1' HOUR`",
	},
	{
		name: "fit_time", usage: `fit_time(x, "us")`,
		takes: []Type{moment, Text}, gives: Text, time: true, micros: true, evaluate: fnMicros, prepare: checkFineUnit,
		doc: "like `timestamp_us`, for a number of the given unit (`ms`, `us` or `ns`), or of a finer one if it would be after the year 9999. " +
			"A number of `us` or `ns` fails if it is a time in the next coarser unit too. With `ms`, an integer below 3,000,000 is a number of days",
		inSQL: "used for a `TIMESTAMP` column of Debezium's JSON that has no precision",
	},
	{
		name: "fit_date", usage: "fit_date(x)", takes: []Type{moment}, gives: Text, time: true, micros: true, evaluate: fnMicros,
		doc:   "like `fit_time(x, \"ms\")`, but an integer of 32 bits is a number of days, unless it is a midnight in milliseconds",
		inSQL: "used for a `DATE` column",
	},
	{
		name: "timestamp_us", usage: `timestamp_us(x) or timestamp_us(x, "us")`,
		takes: []Type{moment, Text}, optional: 1, gives: Text, time: true, micros: true, evaluate: fnMicros, prepare: checkUnit,
		doc: "like `timestamp`, but keeps microseconds", inSQL: "as for `timestamp`, if the value is a `TIMESTAMP(6)`",
	},
	{
		name: "parse_time_us", usage: `parse_time_us(text, "2006-01-02", "zone")`,
		takes: []Type{Text, Text, Text}, optional: 1, gives: Text, time: true, prepare: prepareParse,
		doc: "like `parse_time`, but keeps microseconds", inSQL: "as for `parse_time`, if the value is a `TIMESTAMP(6)`",
	},
	{
		name: "micros", usage: "micros(time)",
		takes: []Type{moment}, gives: Number, numbers: Integers, micros: true, evaluate: fnMicros,
		doc: "the microseconds since the Unix epoch", inSQL: "as for `millis`, if the value is a `TIMESTAMP(6)`",
	},
	{
		name: "time_of_day", usage: `time_of_day(x) or time_of_day(x, "us")`,
		takes: []Type{Number | Text, Text}, optional: 1, gives: Text, evaluate: fnTimeOfDay, prepare: checkUnit,
		doc: "a string such as `09:30:00`, from `9:30` or from a number of units since midnight", inSQL: "`x::time`",
	},
	{
		name: "year", usage: `year(time) or year(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.Year),
		doc: "the year", inSQL: "`extract(year FROM t)`, `date_part`, `year(t)`",
	},
	{
		name: "quarter", usage: `quarter(time) or quarter(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(quarter),
		doc: "the quarter of the year, 1 to 4", inSQL: "`extract(quarter FROM t)`",
	},
	{
		name: "month", usage: `month(time) or month(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(month),
		doc: "the month, 1 to 12", inSQL: "`extract(month FROM t)`, `month(t)`",
	},
	{
		name: "day", usage: `day(time) or day(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.Day),
		doc: "the day of the month, 1 to 31", inSQL: "`extract(day FROM t)`, `day(t)`",
	},
	{
		name: "hour", usage: `hour(time) or hour(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.Hour),
		doc: "the hour, 0 to 23", inSQL: "`extract(hour FROM t)`, `hour(t)`",
	},
	{
		name: "minute", usage: `minute(time) or minute(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.Minute),
		doc: "the minute, 0 to 59", inSQL: "`extract(minute FROM t)`, `minute(t)`",
	},
	{
		name: "second", usage: `second(time) or second(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.Second),
		doc: "the second, 0 to 59", inSQL: "`extract(second FROM t)`, `second(t)`",
	},
	{
		name: "week", usage: `week(time) or week(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(week),
		doc: "the ISO 8601 week number", inSQL: "`extract(week FROM t)`",
	},
	{
		name: "weekday", usage: `weekday(time) or weekday(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(weekday),
		doc: "the day of the week, from 1 for Monday to 7 for Sunday", inSQL: "`extract(isodow FROM t)`; see also `dow`",
	},
	{
		name: "yearday", usage: `yearday(time) or yearday(time, "zone")`,
		takes: []Type{moment, Text}, optional: 1, gives: Number, numbers: Integers, prepare: timePart(time.Time.YearDay),
		doc: "the day of the year, 1 to 366", inSQL: "`extract(doy FROM t)`",
	},
	{
		name: "truncate_time", usage: `truncate_time(time, "day", "zone")`,
		takes: []Type{moment, Text, Text}, optional: 1, gives: Text, time: true, prepare: prepareTruncate,
		doc:   "the time truncated to the start of its `second`, `minute`, `hour`, `day`, `week`, `month`, `quarter` or `year`",
		inSQL: "`date_trunc('day', t, 'zone')`, `t::date`",
	},
	{
		name: "bin_time", usage: "bin_time(time, milliseconds, origin)",
		takes: []Type{moment, Number, moment}, optional: 1, gives: Text, time: true, evaluate: fnBinTime,
		doc: "the start of the bin that contains the time. Bins have the given length, and are aligned with the origin, by default the Unix" +
			" epoch",
		inSQL: "`date_bin(INTERVAL '5' MINUTE, t, origin)`",
	},
	{
		name: "add_months", usage: "add_months(time, months)",
		takes: []Type{moment, Number}, gives: Text, time: true, evaluate: fnAddMonths,
		doc:   "the time plus a number of months, in UTC. If the resulting month lacks that day, its last day is used",
		inSQL: "`t + INTERVAL '1' MONTH`",
	},
	{
		name: "to_zone", usage: `to_zone(time, "zone")`,
		takes: []Type{moment, Text}, gives: Text, time: true, prepare: shifting(times.ToLocal),
		doc:   "the local date and time in the zone, represented as if it were UTC",
		inSQL: "`t AT TIME ZONE 'zone'` of a timestamp with a time zone",
	},
	{
		name: "from_zone", usage: `from_zone(time, "zone") or from_zone(time, "zone", "later")`,
		takes: []Type{moment, Text, Text}, optional: 1, gives: Text, time: true, prepare: prepareFromZone,
		doc:   "the point in time at which the zone has this local date and time; the inverse of `to_zone`. Of two, the `earlier` is the default",
		inSQL: "`from_zone(t, 'zone')`; `t AT TIME ZONE 'zone'` of a `TIMESTAMP` takes the later",
	},
	{
		name: "without_offset", usage: "without_offset(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(WithoutOffset),
		doc: "a time's string without its offset", inSQL: "used by `s::timestamp`",
	},
	{
		name: "format_time", usage: `format_time(time, "2006-01-02", "zone")`,
		takes: []Type{moment, Text, Text}, optional: 1, gives: Text, prepare: prepareFormat,
		doc: "the time formatted as a string with the given layout", inSQL: "`to_char(t, 'YYYY-MM-DD HH24:MI')`",
	},
	{
		name: "parse_time", usage: `parse_time(text, "2006-01-02", "zone")`,
		takes: []Type{Text, Text, Text}, optional: 1, gives: Text, time: true, prepare: prepareParse,
		doc:   "the string parsed as a time with the given layout, which must have a year, a month and a day",
		inSQL: "`to_timestamp(s, 'DD.MM.YYYY')`, `to_date`",
	},
	{
		name: "interval", usage: "interval(microseconds)", takes: []Type{Number}, gives: Text, evaluate: fnInterval,
		doc:   "a number of microseconds formatted as an interval, such as `1 day 02:00:00.5`",
		inSQL: "`a - b` of timestamps, `n * INTERVAL '1' HOUR`",
	},
	{
		name: "interval_micros", usage: "interval_micros(text)",
		takes: []Type{Text}, gives: Number, numbers: Integers, evaluate: fnIntervalMicros,
		doc: "the number of microseconds in an interval; the inverse of `interval`", inSQL: "used by arithmetic with intervals",
	},
	{
		name: "to_interval", subject: "a cast to interval", usage: "to_interval(text)", takes: []Type{Text}, gives: Text, evaluate: fnToInterval,
		doc: "an interval without months, from a string such as `90 minutes`", inSQL: "`s::interval`",
	},
	{
		name: "months_between", usage: "months_between(from, to)",
		takes: []Type{moment, moment}, gives: Number, numbers: Integers, evaluate: fnMonthsBetween,
		doc: "the number of whole months from the first time to the second", inSQL: "`timestampdiff(MONTH, a, b)`",
	},
}

// javaTimeFunctions are those of times in Java's patterns.
var javaTimeFunctions = []function{
	{
		name: "write_time", usage: `write_time(time, "yyyy-MM-dd", "zone")`,
		takes: []Type{moment, Text, Text}, optional: 1, gives: Text, prepare: prepareWriteTime,
		doc: "the time formatted as a string with the given pattern",
		sql: []string{"date_format"}, inSQL: "also `from_unixtime`, which takes seconds",
	},
	{
		name: "read_time", usage: `read_time(text, "yyyy-MM-dd")`,
		takes: []Type{Text, Text}, optional: 1, gives: Text | Null, time: true, prepare: prepareReadTime,
		doc: "the string parsed as a time with the given pattern. The form `2026-3-5 9:00:00.25` is always accepted, so the pattern is " +
			"optional. It is a local time: as in Flink, an offset is not applied",
		sql: []string{"read_local_timestamp"},
	},
	{
		name: "read_instant", usage: `read_instant(text, "yyyy-MM-dd HH:mm Z")`,
		takes: []Type{Text, Text}, gives: Text | Null, time: true, prepare: prepareReadInstant,
		doc: "like `read_time`, but applies the offset", inSQL: "`read_timestamp`, which is `read_time` if its pattern has no offset",
	},
	{
		name: "read_date", usage: "read_date(text)",
		takes: []Type{Text}, gives: Text | Null, time: true, evaluate: reading(javatime.Date),
		doc: "the part of the string before its first space, parsed as a date", sql: []string{"read_date"},
	},
	{
		name: "scan_time", usage: `scan_time(text, "yyyy-MM-dd", "zone")`,
		takes: []Type{Text, Text, Text}, optional: 1, gives: Text | Null, time: true, prepare: prepareScanTime,
		doc:   "like `read_time`, but lenient: it ignores any text after the pattern, and reads 32 January as 1 February",
		inSQL: "`unix_timestamp`, which returns seconds",
	},
}
