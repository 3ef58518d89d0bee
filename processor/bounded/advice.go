package bounded

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/times"
)

// notNumber matches the reasons of expressions that may have a text in a number's place.
var notNumber = regexp.MustCompile(` (takes a number|what is no number|values that have no order) at character `)

// advice says what would include a record that was left out, if its reason shows that.
func (a *diagnostics) advice(v processor.Decision, record []byte) string {
	if v.Reason == processor.TooEarly {
		return "a longer max_past, or a --record-time nearer to the events"
	}
	if v.Outcome == crdt.Implausible {
		return "max_future: none, or a --record-time that is not before the events"
	}
	if v.Reason == "the time field $timestamp is null" {
		return "--record-time: a file's records have no timestamp"
	}
	_, argument, _ := strings.Cut(v.Reason, "wrong argument: ") // quoted field names may come before it
	value := quotedIn(cmp.Or(argument, v.Reason))
	csv := a.input.Format == job.CSV
	switch {
	case !csv && a.counts.timed == 0 && strings.HasSuffix(v.Reason, "not an object at byte 0"): // and no record before it was an object
		return "format: csv, if the file has columns"
	case csv && value != "" && (strings.Contains(v.Reason, "is no number") || notNumber.MatchString(v.Reason)):
		return numberAdvice(value)
	case strings.HasSuffix(v.Reason, " of a text"), !csv && notNumber.MatchString(v.Reason):
		return "float(x), where the text spells a number"
	case strings.Contains(v.Reason, " is no time: want "):
		return a.timeAdvice(v.Reason, value)
	case strings.Contains(v.Reason, "invalid UTF-8") && csv:
		return "csv: {encoding: windows-1252}, or what the file is written in"
	case strings.Contains(v.Reason, "a quote inside a field"):
		return "csv: {quotes: loose}"
	case strings.Contains(v.Reason, "text after a closing quote") && strings.Contains(string(record), `\"`):
		return `csv: {escape: '\'}`
	case strings.Contains(v.Reason, "text after a closing quote"), strings.Contains(v.Reason, "a quoted field without end"):
		return "a quote less or more in the file, or csv: {quotes: loose}"
	}
	return ""
}

// quotedIn returns the first quoted text of a reason.
func quotedIn(reason string) string {
	i := strings.IndexByte(reason, '"')
	if i < 0 {
		return ""
	}
	var s string
	if json.NewDecoder(strings.NewReader(reason[i:])).Decode(&s) != nil {
		return ""
	}
	return s
}

func numberAdvice(value string) string {
	spells := func(decimal byte, thousands rune) bool {
		_, ok := crdt.RawIn(value, crdt.NewNotation(decimal, thousands)).Spelled()
		return ok
	}
	switch {
	case spells('.', ','):
		return `csv: {thousands: ","}`
	case spells(',', 0):
		return `csv: {decimal: ","}`
	case spells(',', '.'):
		return `csv: {decimal: ",", thousands: "."}`
	case spells('.', '\''):
		return `csv: {thousands: "'"}`
	case spells('.', ' '):
		return `csv: {thousands: " "}`
	case spells(',', ' '):
		return `csv: {decimal: ",", thousands: " "}`
	case len(value) <= 20 && !strings.ContainsAny(value, "0123456789"):
		return fmt.Sprintf("csv: {nulls: [%q]}, if it stands for no value", value)
	}
	return ""
}

// layouts are common ways to write dates, besides ISO 8601.
var layouts = []string{"02/01/2006", "01/02/2006", "2/1/2006", "1/2/2006", "02.01.2006", "2.1.2006", "02-01-2006", "01-02-2006", "02.01.06", "02/01/06",
	"01/02/06", "2006.01.02", "20060102", "02 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "02-Jan-2006", "02-Jan-06",
	"Mon Jan 2 2006", "Mon, 02 Jan 2006", "2006-01-02", "2006/01/02"}

var clocks = []string{"", " 15:04", " 15:04:05", "T15:04:05", " 3:04 PM", " 3:04:05 PM", ", 15:04", ", 3:04 PM", " 15:04:05 -0700", ", 3:04:05 PM"}

// timeAdvice names the layouts or units that can read a value.
func (a *diagnostics) timeAdvice(reason, value string) string {
	field := a.input.Fields[a.input.Time.Field].Name
	if value == "" {
		value, _, _ = strings.Cut(strings.TrimPrefix(reason, field+" "), " ")
	}
	var fits []string
	for _, unit := range []string{"s", "ms", "us", "ns"} {
		f, err := times.UnitTime(unit)
		if err != nil || unit == a.input.Time.Unit {
			continue
		}
		if ms, err := f.Parse(crdt.Raw(value)); err == nil && ms > 631152000000 && ms < 4102444800000 { // 1990 to 2100
			fits = append(fits, "unit: "+unit)
		}
	}
	zone := ""
	if a.input.Time.Zone != "" {
		zone = ", zone: " + a.input.Time.Zone
	}
	for _, day := range layouts {
		for _, clock := range clocks {
			layout := day + clock
			if _, err := time.Parse(layout, value); err == nil && len(fits) < 2 && layout != a.input.Time.Layout && !covered(fits, layout) {
				fits = append(fits, fmt.Sprintf("layout: %q%s", layout, zone))
			}
		}
	}
	switch len(fits) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("time: {field: %s, %s}", field, fits[0])
	}
	return fmt.Sprintf("time: {field: %s, %s} or {field: %s, %s}", field, fits[0], field, fits[1])
}

// covered reports whether a layout differs only in leading zeros from one that fits.
func covered(fits []string, layout string) bool {
	plain := strings.NewReplacer("02", "2", "01", "1")
	return slices.ContainsFunc(fits, func(f string) bool {
		return strings.HasPrefix(plain.Replace(f), plain.Replace(fmt.Sprintf("layout: %q", layout)))
	})
}
