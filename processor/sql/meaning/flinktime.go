package meaning

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

var (
	localMillis   = Type{kind: timestamp, size: 3}
	instantMillis = Type{kind: instant, size: 3}
)

var flinkTimes = []rule{
	{"extract", "text time", func(w *rewriting, c *sql.Call, args []Typed) Typed { return w.timePart(c, w.word(args[0]), args[1]) }},
	{"year quarter month week dayofyear dayofmonth dayofweek hour minute second", "time",
		func(w *rewriting, c *sql.Call, args []Typed) Typed { return w.timePart(c, c.Name, args[0]) }},
	{"floor ceil ceiling", "time text", toUnit},
	{"timestampadd", "text int time", timestampAdd},
	{"timestampdiff", "text time time", timestampDiff},
	{"date_format", "time text", dateFormat},
	{"from_unixtime", "int text?", fromUnixTime},
	{"from_unixtime", "double text?", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		args[0] = w.convert(args[0], bigintType)
		return fromUnixTime(w, c, args)
	}},
	{"date_format", "text text", as(textType, "from_unixtime(unix_timestamp($1), $2)")},
	{"unix_timestamp", "text text?", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		seconds := with(c, bigintType, w.inZone(c, args)...)
		return unlessNull(around(seconds, bigintType, "coalesce($1, -9223372036854775808)"), args[:1])
	}},
	{"to_timestamp", "text text?", toTimestamp},
	{"to_timestamp_ltz", "double int?", same(instantMillis)},
	{"to_date", "text", as(dateType, "read_date($1)")},
	{"to_date", "text text", as(dateType, "to_timestamp(unix_timestamp($1, $2))::date")},
	{"convert_tz", "text text text", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		from := quoted(args[1].Expr, ZoneName(w.constant(args[1], "time zone")))
		to := quoted(args[2].Expr, ZoneName(w.constant(args[2], "time zone")))
		return fill(c, textType, "from_unixtime(unix_timestamp($1, $4, $2), $4, $3)", args[0], from, to, quoted(c, usualPattern))
	}},
}

const usualPattern = "yyyy-MM-dd HH:mm:ss"

// word returns a unit or a field of times.
func (w *rewriting) word(x Typed) string {
	return strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(w.constant(x, "unit")), "sql_tsi_"), "s")
}

// timeParts has Flink's fields of times. All are whole, and Sunday is 1.
var timeParts = map[string]string{
	"year": "year($1)", "month": "month($1)", "day": "day($1)", "dayofmonth": "day($1)", "hour": "hour($1)", "minute": "minute($1)", "second": "second($1)",
	"quarter": "extract(quarter FROM $1)", "week": "extract(week FROM $1)", "doy": "extract(doy FROM $1)", "dayofyear": "extract(doy FROM $1)",
	"dow": "extract(dow FROM $1) + 1", "dayofweek": "extract(dow FROM $1) + 1", "isodow": "extract(isodow FROM $1)", "isoyear": "extract(isoyear FROM $1)",
	"decade": "extract(decade FROM $1)", "century": "extract(century FROM $1)",
	"epoch": "div(unix_millis($1), 1000)", "millisecond": "unix_millis($1) % 1000",
}

func (w *rewriting) timePart(c *sql.Call, field string, x Typed) Typed {
	if timeParts[field] == "" {
		return w.refuse(c, "", "field %.40s", strings.ToUpper(field))
	}
	return fill(c, bigintType, timeParts[field], w.onClocks(x))
}

var units = []string{"second", "minute", "hour", "day", "week", "month", "quarter", "year"}

// unit returns one of units, and whether it is shorter than a day.
func (w *rewriting) unit(x Typed) (unit string, short bool) {
	i := slices.Index(units, w.word(x))
	if i < 0 {
		w.refuse(x.Expr, strings.ToUpper(strings.Join(units, ", ")), "unit %.40s", strings.ToUpper(w.word(x)))
	}
	return units[max(i, 0)], i < slices.Index(units, "day")
}

// toUnit rewrites FLOOR(t TO HOUR) and CEIL. A week begins on Sunday.
func toUnit(w *rewriting, c *sql.Call, args []Typed) Typed {
	unit, short := w.unit(args[1])
	x := w.onClocks(args[0])
	t := Type{kind: timestamp}
	switch {
	case c.Name == "floor" && unit == "week":
		x = around(x, t, "date_bin(INTERVAL '7 days', $1, '1970-01-04')")
	case c.Name == "floor":
		x = around(x, t, "date_trunc('%s', $1)", unit)
	case short || unit == "day":
		x = around(x, t, "date_trunc('%s', $1 + INTERVAL '1 %[1]s -1 ms')", unit)
	default:
		return w.refuse(c, "FLOOR, and an interval", "CEIL to a %s", unit)
	}
	return w.convert(x, args[0].Type)
}

func timestampAdd(w *rewriting, c *sql.Call, args []Typed) Typed {
	t := args[2].Type
	if _, short := w.unit(args[0]); short && t.kind == date {
		t = localType
	}
	if n, ok := counted(args[1]); ok && t.kind != date { // a join finds its interval in this form
		if by, ok := sql.AsInterval(quoted(c, strconv.Itoa(n)+" "+w.word(args[0])).Expr); ok {
			return fill(c, t, "$1 + $2", args[2], w.node(by))
		}
	}
	return with(c, t, args...)
}

// timestampDiff takes no notice of microseconds.
func timestampDiff(w *rewriting, c *sql.Call, args []Typed) Typed {
	w.unit(args[0])
	if (args[1].Type.kind == instant) != (args[2].Type.kind == instant) && w.zoned() {
		return w.refuse(c, "a CAST of one of them", "difference of %s and %s", args[1].Type, args[2].Type)
	}
	for i, x := range args {
		if x.Type.size > 3 {
			args[i] = around(x, localMillis, "$1::timestamp(3)")
		}
	}
	if w.word(args[0]) == "second" { // 69 years are too many
		return w.narrowed(with(c, intType, args...))
	}
	return with(c, intType, args...)
}

// inZone adds the session's zone to a value and its pattern.
func (w *rewriting) inZone(c *sql.Call, args []Typed) []Typed {
	if !w.zoned() {
		return args
	}
	return append(append(args, quoted(c, usualPattern))[:2], w.zone(c))
}

func dateFormat(w *rewriting, c *sql.Call, args []Typed) Typed {
	if args[0].Type.kind == instant {
		args = w.inZone(c, args)
	}
	return with(c, textType, args...)
}

func fromUnixTime(w *rewriting, c *sql.Call, args []Typed) Typed {
	return with(c, textType, w.inZone(c, args)...)
}

// toTimestamp spares the text in TO_TIMESTAMP(FROM_UNIXTIME(n)), which is how many jobs get their event time.
func toTimestamp(w *rewriting, c *sql.Call, args []Typed) Typed {
	usual := quoted(c, usualPattern).Expr
	isUsual := func(args []sql.Expr) bool { return len(args) == 1 || sql.Equal(args[1], usual) }
	if inner, ok := args[0].Expr.(*sql.Call); ok && inner.Name == "from_unixtime" && isUsual(inner.Args) && isUsual(exprsOf(args)) {
		x := fill(c, localMillis, "to_timestamp_ltz($1, 0)", Typed{Expr: inner.Args[0]})
		if len(inner.Args) == 3 {
			return fill(c, localMillis, "$1 AT TIME ZONE $2", x, Typed{Expr: inner.Args[2]})
		}
		return x
	}
	return w.toTime(renamed(c, "read_timestamp", localType, args...), localMillis)
}
