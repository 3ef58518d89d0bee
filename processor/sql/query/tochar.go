package query

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Dashboards format numbers, weeks and quarters, for which a job's to_char has no patterns.

var (
	// numberPattern matches FM, a prefix, the digits before and after the point, and a suffix.
	numberPattern = regexp.MustCompile(`^(?i:(FM)?)([$€£]?)([90][90,G]{0,50})(?:[.D]([90]{1,18}))?([ %€]*)$`)
	// calendarPart matches the parts of calendarParts, and others within which those must not be found.
	calendarPart = regexp.MustCompile(`"[^"]*"|FMMonth|FMDay|DD+|Month|MONTH|MON|Day|DAY|DY|Dy|IYYY|IW|IDDD|ID|MI|FMDD|WW|Q|D`)
	onlyText     = regexp.MustCompile(`^("[^"]*"|[^"a-zA-Z])*$`)
)

var calendarParts = map[string]string{
	"Month": "rpad(to_char($1, 'FMMonth'), 9)", "MONTH": "upper(to_char($1, 'Month'))", "MON": "upper(to_char($1, 'Mon'))",
	"Day": "rpad(to_char($1, 'FMDay'), 9)", "DAY": "upper(to_char($1, 'Day'))", "DY": "upper(to_char($1, 'Dy'))",
	"IYYY": "lpad(extract(isoyear FROM $1)::text, 4, '0')", "IW": "lpad(extract(week FROM $1)::text, 2, '0')", "ID": "extract(isodow FROM $1)::text",
	"WW": "lpad(div(extract(doy FROM $1) + 6, 7)::text, 2, '0')", "Q": "extract(quarter FROM $1)::text", "D": "(extract(dow FROM $1) + 1)::text",
}

// toChar translates to_char with those patterns. It reports whether the call has one.
func (s scope) toChar(c *sql.Call) (x scalar.Expr, ok bool, err error) {
	pattern, ok := c.Args[1].(*sql.Literal)
	if !ok || pattern.Kind != sql.String || len(pattern.Text) > expr.MaxBytes {
		return x, false, nil
	}
	if m := numberPattern.FindStringSubmatch(pattern.Text); m != nil {
		f := numberFormat{trims: m[1] != "", prefix: m[2], whole: m[3], places: m[4], suffix: m[5]}
		digits, err := s.result(sql.Fill(c, fmt.Sprintf("round($1::numeric, %d)::text", len(f.places)), c.Args[0]))
		if err != nil {
			return x, true, err
		}
		return s.apply("to_char "+pattern.Text, textType, []*term{digits}, f.format), true, nil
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
		return x, false, nil
	}
	addUpTo(len(pattern.Text))
	x, err = s.translate(joined, textType)
	return x, true, err
}

// numberFormat is a pattern such as FM$999,990.00. A 0 is a digit that is always shown.
type numberFormat struct {
	trims                         bool // FM: no padding
	prefix, whole, places, suffix string
}

// format takes the text of a number that is rounded to the pattern's places.
func (f numberFormat) format(args []crdt.Value) (crdt.Value, error) {
	if args[0].IsNull() {
		return args[0], nil
	}
	digits, negative := strings.CutPrefix(args[0].Text(), "-")
	whole, places, _ := strings.Cut(digits, ".")
	if f.trims {
		places = places[:max(len(strings.TrimRight(places, "0")), strings.LastIndexByte(f.places, '0')+1)]
	}
	if whole == "0" && places != "" {
		whole = ""
	}
	if room := strings.Count(f.whole, "9") + strings.Count(f.whole, "0"); len(whole) > room {
		whole = strings.Repeat("#", room)
		places = strings.Repeat("#", len(f.places))
	}
	text := ""
	for i := len(f.whole) - 1; whole != "" || strings.Contains(f.whole[:i+1], "0"); i-- {
		switch {
		case f.whole[i] == ',' || f.whole[i] == 'G':
			text = "," + text
		case whole == "":
			text = "0" + text
		default:
			text = whole[len(whole)-1:] + text
			whole = whole[:len(whole)-1]
		}
	}
	if negative {
		text = "-" + text
	}
	if !f.trims {
		text = fmt.Sprintf("%*s", len(f.whole)+1, text)
	}
	if f.places != "" {
		text += "." + places
	}
	return crdt.Text(f.prefix + text + f.suffix), nil
}
