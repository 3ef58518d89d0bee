package scalar

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// calendarFunctions have Flink's meaning where PostgreSQL lacks their names.
var calendarFunctions = map[string]function{
	"timestampadd":     {"timestampadd(HOUR, n, t)", []Kind{Text, Int, Timestamptz}, 0, timestampAdd},
	"timestampdiff":    {"timestampdiff(HOUR, from, to)", []Kind{Text, Timestamptz, Timestamptz}, 0, timestampDiff},
	"to_timestamp_ltz": {"to_timestamp_ltz(milliseconds, 3) or to_timestamp_ltz(seconds, 0)", []Kind{Float, Int}, 1, ofEpoch},
	"from_unixtime":    {"from_unixtime(seconds, 'yyyy-MM-dd', 'zone')", []Kind{Int, Text, Text}, 2, fromUnixTime},
	"unix_timestamp":   {"unix_timestamp(s, 'yyyy-MM-dd', 'zone')", []Kind{Text, Text, Text}, 2, unixTimestamp},
	"to_date":          {"to_date(s, 'YYYY-MM-DD')", []Kind{Text, Text}, 0, means("to_timestamp($1, $2)::date")},
	"justify_hours":    {"justify_hours(interval)", nil, 0, justifyHours},
	"read_timestamp":   {"read_timestamp(s) or read_timestamp(s, 'yyyy-MM-dd')", []Kind{Text, Text}, 1, readTimestamp},
	"make_interval":    {"make_interval(days => n)", nil, 0, makeInterval},
	"overlaps":         {"(a, b) OVERLAPS (c, d)", nil, 0, overlaps},
	"last_day":         {"last_day(t)", []Kind{Timestamptz}, 0, means("(date_trunc('month', $1) + INTERVAL '1 month -1 day')::date")},
	"make_date": {"make_date(year, month, day)", []Kind{Int, Int, Int}, 0,
		means("to_date(repeat('0', 4 - length($1::text)) || $1 || '-' || $2 || '-' || $3, 'YYYY-FMMM-FMDD')")},
	"make_time": {"make_time(hour, minute, seconds)", []Kind{Int, Int, Float}, 0,
		means("(to_char($1, 'FM00') || ':' || to_char($2, 'FM00') || ':' || to_char($3, 'FM00.000000'))::time")},
	"make_timestamp": {"make_timestamp(year, month, day, hour, minute, seconds)", []Kind{Int, Int, Int, Int, Int, Float}, 0,
		means("make_date($1, $2, $3) + make_time($4, $5, $6)::interval")},
	"make_timestamptz": {"make_timestamptz(year, month, day, hour, minute, seconds, 'zone')", []Kind{Int, Int, Int, Int, Int, Float, Text}, 1, makeInstant},
}

func makeInstant(t *translator, c *sql.Call, args []Expr) Expr {
	const local = "make_timestamp($1, $2, $3, $4, $5, $6)"
	if len(args) == 7 {
		return t.formula(c, local+" AT TIME ZONE $7", args...)
	}
	return t.formula(c, local+"::timestamptz", args...)
}

// overlaps has PostgreSQL's rules: a period's ends may be in either order, and a null stands for its later end.
func overlaps(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 4 {
		return t.misuse(c)
	}
	var ends []sql.Expr
	for period := range slices.Chunk(c.Args, 2) {
		if _, isLength := period[1].(*sql.Interval); isLength {
			period = []sql.Expr{period[0], sql.Fill(c, "$1 + $2", period...)}
		}
		ends = append(ends, sql.Fill(c, "least($1, $2)", period...), sql.Fill(c, "CASE WHEN $1 > $2 THEN $1 WHEN $1 <= $2 THEN $2 END", period...))
	}
	return t.expr(sql.Fill(c, `CASE WHEN $1 > $3 THEN $1 < $4 OR $2 < $4 WHEN $1 < $3 THEN $3 < $2 OR $4 < $2
		WHEN $2 IS NOT NULL AND $4 IS NOT NULL THEN true END`, ends...), Type{})
}

// ageParts has the fields of age(a, b) that follow from its whole months.
var ageParts = map[string]string{"year": "div($1, 12)", "month": "$1 % 12"}

// extractOfAge returns a field of age(a, b), which is no value of its own, since it has months.
func (t *translator) extractOfAge(field string, age *sql.Call) Expr {
	if ageParts[field] == "" || len(age.Args) != 2 {
		return t.fail(age, sql.Unsupported, lacking["age"], "this field of age is not supported")
	}
	a, b := t.argument(age, 0, Timestamptz), t.argument(age, 1, Timestamptz)
	sinceMonth := func(x Expr) Expr {
		return t.formula(age, "sort_key($1::timestamp - date_trunc('month', $1::timestamp))", x)
	}
	months := t.formula(age, "12 * (year($1) - year($2)) + month($1) - month($2)", a, b)
	whole := t.formula(age, "$1 - CASE WHEN $1 > 0 AND $2 < $3 THEN 1 WHEN $1 < 0 AND $2 > $3 THEN -1 ELSE 0 END", months, sinceMonth(a), sinceMonth(b))
	return t.formula(age, ageParts[field], whole)
}

// unit returns one of the unit that the first argument of a call names.
func (t *translator) unit(c *sql.Call) *sql.Interval {
	name := strings.TrimPrefix(strings.ToLower(t.constant(c.Args[0], "a unit")), "sql_tsi_")
	one, ok := sql.AsInterval(&sql.Literal{Kind: sql.String, Text: "1 " + name})
	if !ok || strings.ContainsAny(name, "0123456789") {
		t.fail(c.Args[0], sql.Unsupported, "millisecond, "+strings.Join(timeUnits, ", "), "the unit '%s' is not supported", strict.Shorten(name))
		return &sql.Interval{Millis: 1}
	}
	return one
}

func timestampAdd(t *translator, c *sql.Call, args []Expr) Expr {
	one := t.unit(c)
	typ := args[2].Type
	if !typ.IsDate() || one.Millis%millisPerDay != 0 {
		typ.Kind = timestampKind(typ.IsLocal())
	}
	if one.Months != 0 {
		return Call("add_months", typ, args[2], Infix(args[1], "*", Whole(one.Months), integers))
	}
	return ofTicks(Infix(ticks(args[2], typ), "+", Infix(args[1], "*", inTicks(one.Millis, typ), integers), integers), typ)
}

func timestampDiff(t *translator, c *sql.Call, args []Expr) Expr {
	one := t.unit(c)
	if one.Months != 0 {
		return Call("div", integers, Call("months_between", integers, args[1:]...), Whole(one.Months))
	}
	both, _ := common(args[1].Type, args[2].Type)
	return Call("div", integers, Infix(ticks(args[2], both), "-", ticks(args[1], both), integers), inTicks(one.Millis, both))
}

// ofEpoch gives null for a number that is no time.
func ofEpoch(t *translator, c *sql.Call, args []Expr) Expr {
	places, ok := integer(append(args, Whole(3))[1])
	unit := map[int64]string{0: "s", 3: "ms", 6: "us", 9: "ns"}[places]
	if !ok || unit == "" {
		return t.fail(c.Args[1], sql.Unsupported, "0 for seconds, 3 for milliseconds, 6 or 9", "this precision is not supported")
	}
	typ := Type{Kind: Timestamptz, Micros: places > 3}
	return Call("try", typ, timestamp(typ, args[0], Quoted(unit)))
}

// lettered checks the pattern and the zone among the arguments of a call, and supplies a pattern that is left out.
func (t *translator) lettered(c *sql.Call, args []Expr, reads bool) []Expr {
	if len(args) == 1 {
		return append(args, Quoted("yyyy-MM-dd HH:mm:ss"))
	}
	if problem := expr.LettersProblem(t.constant(c.Args[1], "a pattern"), reads); problem != nil {
		t.fail(c.Args[1], sql.Unsupported, problem.Expected, "%s", problem.What)
	}
	if len(args) == 3 {
		args[2] = t.zone(c.Args[2])
	}
	return args
}

func dateFormat(t *translator, c *sql.Call, args []Expr) Expr {
	args = t.lettered(c, args, false)
	if pattern, _ := text(args[1]); strings.HasPrefix(pattern, "%") {
		return t.fail(c.Args[1], sql.Unsupported, "Java's letters, such as 'yyyy-MM-dd HH:mm:ss'", "MySQL's patterns are not supported")
	}
	return Call("write_time", Type{Kind: Text}, args...)
}

func fromUnixTime(t *translator, c *sql.Call, args []Expr) Expr {
	args[0] = timestamp(Type{Kind: Timestamptz}, args[0], Quoted("s"))
	return dateFormat(t, c, args)
}

func unixTimestamp(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("div", integers, Pack(Call("scan_time", Type{Kind: Timestamptz}, t.lettered(c, args, true)...)), Whole(1000))
}

// readTimestamp gives an instant if its pattern has an offset.
func readTimestamp(t *translator, c *sql.Call, args []Expr) Expr {
	if pattern, _ := text(args[len(args)-1]); len(args) == 2 && expr.NamesOffset(pattern) {
		return Call("read_instant", Type{Kind: Timestamptz, Micros: true}, t.lettered(c, args, true)...)
	}
	return readLocalTimestamp(t, c, args)
}

func readLocalTimestamp(t *translator, c *sql.Call, args []Expr) Expr {
	if len(args) == 2 {
		args = t.lettered(c, args, true)
	}
	return Call("read_time", localType, args...)
}
