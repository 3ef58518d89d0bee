package scalar

import (
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has to_char, with the patterns that a layout of times lacks: weeks, quarters, padded names, numbers and intervals.

func toChar(t *translator, written *sql.Call, _ []Expr) Expr {
	if len(written.Args) != 2 {
		return t.misuse(written)
	}
	x, pattern := t.expr(written.Args[0], instants), t.constant(written.Args[1], "a pattern")
	c := &sql.Call{Pos: written.Pos, Name: written.Name, Args: []sql.Expr{translated{written.Args[0].Place(), x}, written.Args[1]}}
	switch {
	case !x.Type.IsTime() && expr.IsNumberPattern(pattern):
		return Call("format_number", Type{Kind: Text}, t.argument(c, 0, Float), Quoted(pattern))
	case x.Type.Kind.IsNumber():
		return t.fail(c.Args[1], sql.Unsupported, expr.NumberPattern, "the pattern '%s' is not supported", strict.Shorten(pattern))
	case x.Type.Kind == sqltype.TimeOfDay:
		return t.formula(c, "to_char(DATE '2000-01-01' + $1::interval, $2)", x, Quoted(pattern))
	case x.Type.IsInterval():
		return t.intervalText(c, x, pattern)
	}
	if joined := inCalendarParts(c); joined != nil {
		return t.apart(joined)
	}
	return Call("format_time", Type{Kind: Text}, t.argument(c, 0, Timestamptz), t.layout(c.Args[1], false))
}

var (
	intervalPart = regexp.MustCompile(`^(?:"[^"]*"|[^"a-zA-Z]+|(?i:DD|HH24|MI|SS))`)
	// intervalNumbers has what each part of a pattern shows of an interval.
	intervalNumbers = map[string]string{
		"DD": "extract(day FROM $1)", "HH24": "extract(hour FROM $1)", "MI": "extract(minute FROM $1)", "SS": "trunc(extract(second FROM $1))",
	}
)

// intervalText translates to_char of an interval.
func (t *translator) intervalText(c *sql.Call, x Expr, pattern string) Expr {
	joined := t.formula(c, "CASE WHEN $1 IS NOT NULL THEN '' END", x)
	for pattern != "" && t.err == nil {
		part := intervalPart.FindString(pattern)
		switch number := intervalNumbers[strings.ToUpper(part)]; {
		case part == "", strings.HasPrefix(pattern, "DDD"), strings.HasPrefix(pattern, "SSSS"):
			return t.fail(c.Args[1], sql.Unsupported, `DD, HH24, MI, SS and "text"`, "the pattern at '%s' is not supported", strict.Shorten(pattern))
		case number == "":
			joined = t.formula(c, "$1 || $2", joined, Quoted(strings.Trim(part, `"`)))
		default:
			joined = t.formula(c, "$2 || to_char("+number+"::bigint, 'FM999999999900')", x, joined)
		}
		pattern = pattern[len(part):]
	}
	return joined
}

var (
	// calendarPart matches the parts of calendarParts, and others within which those must not be found.
	calendarPart = regexp.MustCompile(`"[^"]*"|FMMonth|FMDay|FMIW|DD+|Month|MONTH|MON|Day|DAY|DY|Dy|IYYY|iyyy|IW|iw|IDDD|ID|MI|mi|FMDD|WW|OF|Q|D`)
	onlyText     = regexp.MustCompile(`^("[^"]*"|[^"a-zA-Z])*$`)
)

var calendarParts = map[string]string{
	"Month": "rpad(to_char($1, 'FMMonth'), 9)", "MONTH": "upper(to_char($1, 'Month'))", "MON": "upper(to_char($1, 'Mon'))",
	"Day": "rpad(to_char($1, 'FMDay'), 9)", "DAY": "upper(to_char($1, 'Day'))", "DY": "upper(to_char($1, 'Dy'))",
	"IYYY": "lpad(extract(isoyear FROM $1)::text, 4, '0')", "IW": "lpad(extract(week FROM $1)::text, 2, '0')", "ID": "extract(isodow FROM $1)::text",
	"iyyy": "to_char($1, 'IYYY')", "iw": "to_char($1, 'IW')", "FMIW": "extract(week FROM $1)::text",
	"OF": "regexp_replace(to_char($1, 'TZH:TZM'), ':00$', '')",
	"WW": "lpad(div(extract(doy FROM $1) + 6, 7)::text, 2, '0')", "Q": "extract(quarter FROM $1)::text", "D": "(extract(dow FROM $1) + 1)::text",
}

// inCalendarParts returns a call of to_char as the texts of its pattern's pieces, joined. It is nil if the pattern has no such part.
func inCalendarParts(c *sql.Call) sql.Expr {
	pattern, ok := c.Args[1].(*sql.Literal)
	if !ok || pattern.Kind != sql.String || len(pattern.Text) > expr.MaxBytes {
		return nil
	}
	joined := sql.Fill(c, "''")
	done := 0
	addUpTo := func(end int) {
		part := &sql.Literal{Pos: pattern.Pos, Kind: sql.String, Text: pattern.Text[done:end]}
		if onlyText.MatchString(part.Text) {
			part.Text = strings.ReplaceAll(part.Text, `"`, "")
			joined = sql.Fill(c, "$1 || $2", joined, part)
		} else {
			joined = sql.Fill(c, "$1 || to_char($2, $3)", joined, c.Args[0], part)
		}
	}
	for _, at := range calendarPart.FindAllStringIndex(pattern.Text, -1) {
		if part := calendarParts[pattern.Text[at[0]:at[1]]]; part != "" {
			addUpTo(at[0])
			joined = sql.Fill(c, "$2 || "+part, c.Args[0], joined)
			done = at[1]
		}
	}
	if done == 0 {
		return nil
	}
	addUpTo(len(pattern.Text))
	return joined
}
