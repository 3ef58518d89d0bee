package scalar

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/times"
)

var timeFunctions = map[string]function{
	"extract":      {"extract(hour FROM t)", nil, 0, extract},
	"date_part":    {"date_part('hour', t)", nil, 0, extract},
	"year":         {"year(t)", []Kind{Timestamptz}, 0, as("year", Int)},
	"month":        {"month(t)", []Kind{Timestamptz}, 0, as("month", Int)},
	"day":          {"day(t)", []Kind{Timestamptz}, 0, as("day", Int)},
	"hour":         {"hour(t)", []Kind{Timestamptz}, 0, as("hour", Int)},
	"minute":       {"minute(t)", []Kind{Timestamptz}, 0, as("minute", Int)},
	"second":       {"second(t)", []Kind{Timestamptz}, 0, as("second", Int)},
	"date":         {"date(t)", nil, 0, date},
	"date_trunc":   {"date_trunc('day', t) or date_trunc('day', t, 'zone')", nil, 0, dateTrunc},
	"date_bin":     {"date_bin(INTERVAL '5' MINUTE, t, origin)", nil, 0, dateBin},
	"timezone":     {"t AT TIME ZONE 'zone'", nil, 0, timezone},
	"from_zone":    {"from_zone(t, 'zone')", []Kind{Timestamptz, Text}, 0, firstFromZone},
	"to_char":      {"to_char(t, 'YYYY-MM-DD')", nil, 0, toChar},
	"to_timestamp": {"to_timestamp(seconds) or to_timestamp(s, 'YYYY-MM-DD')", nil, 0, toTimestamp},
}

// timestamp reads a time of a type.
func timestamp(typ Type, args ...Expr) Expr {
	if typ.Micros {
		return Call("timestamp_us", typ, args...)
	}
	return Call("timestamp", typ, args...)
}

// tick returns the unit that a type of times is counted in: its function, its name, and how many make a millisecond.
func tick(t Type) (function, unit string, perMilli int64) {
	if t.Micros {
		return "micros", "us", 1000
	}
	return "millis", "ms", 1
}

// ticks counts a time since 1970, in the unit of a type.
func ticks(x Expr, typ Type) Expr {
	function, _, _ := tick(typ)
	return Call(function, Type{Kind: Int}, x)
}

// ofTicks undoes ticks.
func ofTicks(x Expr, typ Type) Expr {
	_, unit, _ := tick(typ)
	return timestamp(typ, x, Quoted(unit))
}

// inTicks returns some milliseconds in the unit of a type.
func inTicks(ms int64, typ Type) Expr {
	_, _, perMilli := tick(typ)
	return Whole(ms * perMilli)
}

// zone translates the name of a time zone, in any letter case.
func (t *translator) zone(e sql.Expr) Expr {
	name, names := t.constant(e, "a time zone"), zone.Names()
	i := slices.IndexFunc(names, func(known string) bool { return strings.EqualFold(known, name) })
	if i < 0 {
		return t.fail(e, sql.WrongValue, "a name such as 'Europe/Zurich'", "unknown time zone '%s'%s", strict.Shorten(name), strict.DidYouMean(name, names))
	}
	return Quoted(names[i])
}

// anyZone is zone for a place where the name may also be computed.
func (t *translator) anyZone(e sql.Expr) Expr {
	x := t.typed(e, Text, "a time zone")
	if _, isConstant := text(x); isConstant {
		return t.zone(translated{e.Place(), x})
	}
	return x
}

// atTimeZone gives what the clocks of a zone show at an instant, or the instant at which they show a local time.
func (t *translator) atTimeZone(at, in sql.Expr) Expr {
	x := t.dateAsInstant(t.typed(at, Timestamptz, "the left of AT TIME ZONE"))
	zone := t.anyZone(in)
	if x.Type.IsLocal() {
		return notedAsLocal(fromZone(x, zone), x, zone)
	}
	return Call("to_zone", Type{Kind: sqltype.Timestamp, Micros: x.Type.Micros}, x, zone)
}

func timezone(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	return t.atTimeZone(c.Args[1], c.Args[0])
}

// shift translates a time plus or minus an interval. It reports whether e is that.
func (t *translator) shift(e *sql.Binary) (Expr, bool) {
	from := e.X
	by, ok := sql.AsInterval(e.Y)
	if !ok && e.Op == "+" {
		from = e.Y
		by, ok = sql.AsInterval(e.X)
	}
	if !ok || e.Op != "+" && e.Op != "-" {
		return Null, false
	}
	x := t.expr(from, Type{Kind: Timestamptz})
	if x.Type.IsInterval() {
		return t.temporal(e, x, t.interval(by))
	}
	x = t.require(from, x, Timestamptz, "what an interval is added to")
	months := by.Months
	typ := ZonedAs(Type{Kind: Timestamptz, Micros: x.Type.Micros}, x.Type)
	if e.Op == "-" {
		months = -months
	}
	if months != 0 {
		x = Call("add_months", typ, x, Whole(months))
	}
	if by.Millis != 0 {
		x = ofTicks(Infix(ticks(x, typ), e.Op, inTicks(by.Millis, typ), Type{Kind: Int}), typ)
	}
	return x, true
}

// timeParts has the function of a job file for each field of extract that is one.
var timeParts = map[string]string{"year": "year", "quarter": "quarter", "month": "month", "week": "week", "day": "day", "doy": "yearday",
	"isodow": "weekday", "hour": "hour", "minute": "minute"}

// derivedParts has the fields of extract that follow from others.
var derivedParts = map[string]string{
	"decade": "year($1) / 10", "century": "(year($1) + 99) / 100", "millennium": "(year($1) + 999) / 1000",
	"isoyear": "year(date_trunc('week', $1) + INTERVAL '3 days')", "microsecond": "sort_key($1 - date_trunc('minute', $1))",
}

func extract(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	field := strings.TrimSuffix(strings.ToLower(t.constant(c.Args[0], "a field")), "s")
	count, seconds := Type{Kind: Int, Fraction: true}, Type{Kind: Float}
	seconds.Exact = c.Name == "extract"
	if between, ok := c.Args[1].(*sql.Binary); ok && between.Op == "-" && field == "epoch" {
		if _, shifted := sql.AsInterval(between.Y); !shifted {
			end := t.expr(between.X, Type{Kind: Timestamptz})
			start := t.expr(between.Y, Type{Kind: Timestamptz})
			if x, ok := t.temporal(between, end, start); ok && !start.Type.IsTime() {
				return t.formula(c, c.Name+"('epoch', $1)", x)
			}
			end = t.require(between.X, end, Timestamptz, "the left of -")
			start = t.require(between.Y, start, Timestamptz, "the right of -")
			both, _ := common(end.Type, start.Type)
			return Infix(Infix(ticks(end, both), "-", ticks(start, both), count), "/", inTicks(1000, both), seconds)
		}
	}
	if age, ok := c.Args[1].(*sql.Call); ok && age.Name == "age" {
		return t.extractOfAge(field, age).As(count)
	}
	x := t.expr(c.Args[1], Type{Kind: Timestamptz})
	if x.Type.Kind == sqltype.TimeOfDay {
		x = t.sinceMidnight(c, x)
	}
	if x.Type.IsInterval() {
		return t.extractOfInterval(c, field, x)
	}
	x = t.require(c.Args[1], x, Timestamptz, "argument 2 of "+c.Name)
	if derivedParts[field] != "" {
		return t.formula(c, derivedParts[field], x).As(count)
	}
	ofMinute := Infix(ticks(x, x.Type), "-", ticks(Call("truncate_time", x.Type, x, Quoted("minute")), x.Type), count)
	switch field {
	case "epoch":
		return Infix(ticks(x, x.Type), "/", inTicks(1000, x.Type), seconds)
	case "second":
		return Infix(ofMinute, "/", inTicks(1000, x.Type), seconds)
	case "millisecond":
		if x.Type.Micros {
			return Infix(ofMinute, "/", Whole(1000), seconds)
		}
		return ofMinute
	case "dow":
		return Infix(Call("weekday", count, x), "%", Whole(7), count)
	}
	if timeParts[field] == "" {
		return t.fail(c.Args[0], sql.Unsupported, "epoch, dow, second, milliseconds, "+strings.Join(lists.SortedKeys(timeParts), ", "),
			"the field '%s' is not supported", strict.Shorten(field))
	}
	return Call(timeParts[field], count, x)
}

func date(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 1 {
		return t.misuse(c)
	}
	return t.cast(&sql.Cast{Pos: c.Pos, X: c.Args[0], To: sql.Type{Pos: c.Pos, Name: "date"}})
}

var timeUnits = []string{"second", "minute", "hour", "day", "week", "month", "quarter", "year"}

func dateTrunc(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 || len(c.Args) > 3 {
		return t.misuse(c)
	}
	unit := strings.TrimSuffix(strings.ToLower(t.constant(c.Args[0], "a unit")), "s")
	if unit == "millisecond" {
		x := t.dateAsInstant(t.argument(c, 1, Timestamptz))
		return timestamp(ZonedAs(Type{Kind: Timestamptz}, x.Type), x)
	}
	if !slices.Contains(timeUnits, unit) {
		return t.fail(c.Args[0], sql.Unsupported, "millisecond, "+strings.Join(timeUnits, ", "), "the unit '%s' is not supported", strict.Shorten(unit))
	}
	x := t.dateAsInstant(t.argument(c, 1, Timestamptz))
	if len(c.Args) == 3 {
		return Call("truncate_time", Type{Kind: Timestamptz}, x, Quoted(unit), t.anyZone(c.Args[2]))
	}
	return Call("truncate_time", ZonedAs(Type{Kind: Timestamptz}, x.Type), x, Quoted(unit))
}

func dateBin(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 3 {
		return t.misuse(c)
	}
	stride, ok := sql.AsInterval(c.Args[0])
	if !ok || stride.Months != 0 || stride.Millis <= 0 {
		return t.fail(c.Args[0], sql.WrongValue, "a positive interval without months, such as INTERVAL '5' MINUTE", "date_bin can't have this stride")
	}
	x, origin := t.argument(c, 1, Timestamptz), t.argument(c, 2, Timestamptz)
	return Call("bin_time", ZonedAs(Type{Kind: Timestamptz, Micros: origin.Type.Micros}, x.Type), x, Whole(stride.Millis), origin)
}

func toTimestamp(t *translator, c *sql.Call, _ []Expr) Expr {
	switch typ := (Type{Kind: Timestamptz}); len(c.Args) {
	case 1:
		x := t.argument(c, 0, Float)
		typ.Micros = x.Type.Kind == Float || x.Type.Scale < 0 || x.Type.Scale > 3
		return timestamp(typ, x, Quoted("s"))
	case 2:
		x, layout := t.argument(c, 0, Text), t.layout(c.Args[1], true)
		s, _ := text(layout)
		if !times.KeepsDate(s) {
			return t.fail(c.Args[1], sql.Unsupported, "a year, a month and a day", "a pattern without a date is not supported")
		}
		if strings.Contains(s, ".000000") {
			return Call("parse_time_us", Type{Kind: Timestamptz, Micros: true}, x, layout)
		}
		return Call("parse_time", typ, x, layout)
	}
	return t.misuse(c)
}

// layouts has the patterns of to_char as parts of a layout, each before those that it begins with.
var layouts = [][2]string{
	{"YYYY", "2006"}, {"YY", "06"}, {"MM", "01"}, {"DDD", "002"}, {"DD", "02"}, {"HH24", "15"}, {"HH12", "03"}, {"HH", "03"}, {"MI", "04"},
	{"SS", "05"}, {".MS", ".000"}, {".FF3", ".000"}, {".US", ".000000"}, {"AM", "PM"}, {"PM", "PM"}, {"am", "pm"}, {"pm", "pm"},
	{"FMMonth", "January"}, {"FMDay", "Monday"}, {"FMMM", "1"}, {"FMDD", "2"}, {"FMHH12", "3"}, {"Mon", "Jan"}, {"Dy", "Mon"},
	{"TZH:TZM", "-07:00"}, {"TZHTZM", "-0700"}, {"TZH", "-07"}, {"OF", "-07"},
}

// partNames says which part of a time each part of a layout sets when it is read.
var partNames = map[string]string{
	"2006": "year", "06": "year", "01": "month", "1": "month", "Jan": "month", "January": "month", "02": "day", "2": "day",
	"15": "hour", "03": "hour", "3": "hour", "04": "minute", "05": "second",
}

// javaClock matches a pattern in Java's letters, as Flink has them. PostgreSQL refuses it for having the month twice, so it has one meaning.
var (
	javaClock = regexp.MustCompile(`MM.*HH\W?mm|HH\W?mm.*MM`)
	fromJava  = strings.NewReplacer("HH", "HH24", "mm", "MI", ".SSSSSS", ".US", ".SSS", ".MS", "MMMM", "FMMonth", "MMM", "Mon", "'", `"`)
)

const patternExample = "'YYYY-MM-DD HH24:MI:SS', with HH24 for hours and MI for minutes: mm is the month, as MM is"

// layout translates a pattern of to_char. A layout has no quotes, so a pattern is refused if its text would be read as a part of the time.
// One that reads must not have a part twice, since the second would overwrite the first.
func (t *translator) layout(e sql.Expr, reads bool) Expr {
	pattern := t.constant(e, "a pattern")
	if reads && javaClock.MatchString(pattern) {
		pattern = fromJava.Replace(pattern)
	}
	probe := time.Date(1987, 11, 28, 9, 47, 58, 987e6, time.FixedZone("", 3*3600))
	var layout, wanted strings.Builder
	seen := map[string]bool{}
	for rest := pattern; rest != ""; {
		part, size := cutPattern(rest)
		if size == 0 || strings.HasPrefix(rest, "Month") || strings.HasPrefix(rest, "SSSS") {
			return t.fail(e, sql.Unsupported, `YYYY, MM, DD, HH24, HH12, MI, SS, .MS, AM, Mon, FMMonth, Dy, FMDay, DDD, TZH:TZM, TZHTZM, and "text"`,
				"the pattern at '%s' is not supported", strict.Shorten(rest))
		}
		if name := partNames[part]; name != "" && reads {
			if seen[name] {
				return t.fail(e, sql.WrongValue, patternExample, "the pattern '%s' has the %s twice", strict.Shorten(pattern), name)
			}
			seen[name] = true
		}
		if reads && unpadded[part] != "" && standsAlone(pattern[:len(pattern)-len(rest)], rest[size:]) {
			part = unpadded[part]
		}
		if part != "" {
			wanted.WriteString(probe.Format(part))
		} else {
			part = strings.Trim(rest[:size], `"`)
			wanted.WriteString(part)
		}
		layout.WriteString(part)
		rest = rest[size:]
	}
	if probe.Format(layout.String()) != wanted.String() {
		return t.fail(e, sql.Unsupported, "its digits and names joined to it with ||", "the pattern '%s' is not supported", strict.Shorten(pattern))
	}
	return Quoted(layout.String())
}

// unpadded has the parts of a layout that read a number with or without its leading zero.
var unpadded = map[string]string{"01": "1", "02": "2", "03": "3", "04": "4", "05": "5"}

// standsAlone reports whether separators tell where a number begins and ends, between two pieces of a pattern.
func standsAlone(before, after string) bool {
	const separators = " -/.,:;"
	begins := before == "" || strings.Contains(separators, before[len(before)-1:])
	return begins && (after == "" || strings.Contains(separators, after[:1]) || strings.HasPrefix(after, `"T"`))
}

// cutPattern returns the size of what a pattern begins with, 0 if that is not known, and its layout, "" for text.
func cutPattern(s string) (layout string, size int) {
	for _, l := range layouts {
		numeric := !strings.ContainsAny(l[1], "JMp") // only names have a letter case
		if strings.HasPrefix(s, l[0]) || numeric && strings.HasPrefix(s, strings.ToLower(l[0])) {
			return l[1], len(l[0])
		}
	}
	switch c := s[0] | ' '; {
	case s[0] == '"' && strings.Contains(s[1:], `"`):
		return "", strings.Index(s[1:], `"`) + 2
	case c >= 'a' && c <= 'z', s[0] == '"':
		return "", 0
	}
	return "", 1
}
