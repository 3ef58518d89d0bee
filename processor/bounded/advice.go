package bounded

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/times"
)

// advice says what would include the record that was left out last, if its cause shows that.
func (a *diagnostics) advice(v outcome.Decision, record []byte) string {
	switch {
	case v.Reason == outcome.TooEarly:
		return "a longer max_past, or a --record-time nearer to the events"
	case v.Outcome == crdt.Implausible:
		return a.say("max_future: none") + ", or a --record-time that is not before the events"
	case v.Outcome != crdt.Invalid:
		return ""
	}
	if e, ok := errors.AsType[*decode.SyntaxError](a.fieldStats.Cause); ok {
		return a.syntaxAdvice(e, record)
	}
	csv := a.input.Format == recordformat.CSV
	cast := a.input.SourceMap.Either("float(x)", "CAST(x AS DOUBLE)") + ", where the text spells a number"
	switch e := a.fieldStats.Cause.(type) {
	case *outcome.TimeError:
		return a.timeAdvice(e)
	case *expr.ArgumentError:
		if csv && e.Value.Kind() == crdt.KindRaw {
			return a.numberAdvice(e.Value.Text())
		}
		if e.Value.Kind() == crdt.KindText {
			return cast
		}
	case *expr.EvalError:
		if csv && (e.Code == expr.NoNumber || e.Code == expr.Misspelled || e.Code == expr.Unusable) {
			return a.numberAdvice(e.Value())
		}
		if e.Code == expr.NoNumber {
			return cast
		}
	}
	return ""
}

// say formats a setting in YAML, and returns it in the job's language.
func (a *diagnostics) say(format string, args ...any) string {
	return a.input.SourceMap.Say(strict.Setting(fmt.Sprintf(format, args...)))
}

func (a *diagnostics) syntaxAdvice(e *decode.SyntaxError, record []byte) string {
	switch {
	case e.Flaw == decode.NoObject && len(record) > 0 && record[0] == 0: // the error tells of the header
	case e.Flaw == decode.NoObject && e.At == 0 && a.counts.timed == 0: // and no record before it was an object
		return a.say("format: csv") + ", if the file has columns"
	case e.Flaw == decode.NoUTF8 && a.input.Format == recordformat.CSV:
		return a.say("csv: {encoding: windows-1252}") + ", or what the file is written in"
	case e.Flaw == decode.StrayQuote:
		return a.say("csv: {quotes: loose}")
	case e.Flaw == decode.AfterQuote && strings.Contains(string(record), `\"`):
		return a.say(`csv: {escape: '\'}`)
	case e.Flaw == decode.AfterQuote, e.Flaw == decode.OpenQuote:
		return "a quote less or more in the file, or " + a.say("csv: {quotes: loose}")
	}
	return ""
}

func (a *diagnostics) numberAdvice(value string) string {
	spells := func(decimal byte, thousands rune) bool {
		_, ok := crdt.RawIn(value, crdt.NewNotation(decimal, thousands)).Spelled()
		return ok
	}
	_, asDeclared := crdt.RawIn(value, a.input.CSV.Notation()).Spelled()
	switch {
	case value == "", asDeclared: // its notation is not what is wrong
	case spells('.', ','):
		return a.say(`csv: {thousands: ","}`)
	case spells(',', 0):
		return a.say(`csv: {decimal: ","}`)
	case spells(',', '.'):
		return a.say(`csv: {decimal: ",", thousands: "."}`)
	case spells('.', '\''):
		return a.say(`csv: {thousands: "'"}`)
	case spells('.', ' '):
		return a.say(`csv: {thousands: " "}`)
	case spells(',', ' '):
		return a.say(`csv: {decimal: ",", thousands: " "}`)
	case len(value) <= 20 && !strings.ContainsAny(value, "0123456789"):
		return a.say("csv: {nulls: [%q]}", value) + ", if it stands for no value"
	}
	return ""
}

// layouts are common ways to write dates, besides ISO 8601.
var layouts = []string{"02/01/2006", "01/02/2006", "2/1/2006", "1/2/2006", "02.01.2006", "2.1.2006", "02-01-2006", "01-02-2006", "02.01.06", "02/01/06",
	"01/02/06", "2006.01.02", "20060102", "02 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "02-Jan-2006", "02-Jan-06",
	"Mon Jan 2 2006", "Mon, 02 Jan 2006", "2006-01-02", "2006/01/02"}

var clocks = []string{"", " 15:04", " 15:04:05", "T15:04:05", " 3:04 PM", " 3:04:05 PM", ", 15:04", ", 3:04 PM", " 15:04:05 -0700", ", 3:04:05 PM"}

// timeAdvice names the layouts or units that can read a value.
func (a *diagnostics) timeAdvice(e *outcome.TimeError) string {
	if e.Value.IsNull() && e.Field == "$timestamp" {
		return "--record-time: a file's records have no timestamp"
	}
	value := e.Value.Text()
	if kind := e.Value.Kind(); kind != crdt.KindText && kind != crdt.KindRaw {
		value = string(e.Value.AppendJSON(nil))
	}
	var fits []string
	for _, unit := range []string{"s", "ms", "us", "ns"} {
		f, err := times.NewClock(unit, "", time.UTC)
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
	settings := lists.Map(fits[:min(len(fits), 2)], func(fit string) string { return a.say("time: {field: %s, %s}", e.Field, fit) })
	if len(settings) == 2 {
		settings[1] = strings.TrimPrefix(settings[1], "time: ")
	}
	return strings.Join(settings, " or ")
}

// covered reports whether a layout differs only in leading zeros from one that fits.
func covered(fits []string, layout string) bool {
	plain := strings.NewReplacer("02", "2", "01", "1")
	return slices.ContainsFunc(fits, func(f string) bool {
		return strings.HasPrefix(plain.Replace(f), plain.Replace(fmt.Sprintf("layout: %q", layout)))
	})
}
