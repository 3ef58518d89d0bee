package expr

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/times"
)

// A time is a text of the form 2026-03-05T09:00:00.000Z, with six places if it has microseconds. The evaluators of functions take and give its
// microseconds since 1970, and a time is written only where something else gets it.

// moment is what a function takes as a time: a text of ISO 8601, or a field whose time its source knows.
const moment = Number | Text | 1<<7

// allTimes reports whether an expression that gives what one of its parts gives is a time.
func allTimes(parts ...*Node) bool {
	return slices.ContainsFunc(parts, func(p *Node) bool { return p.Time }) &&
		!slices.ContainsFunc(parts, func(p *Node) bool { return !p.Time && p.Type != Null })
}

// takesTime checks an argument that is a time.
func (c *check) takesTime(call, arg *Node) {
	if arg.Op == Field && c.Scope.TimeOf != nil {
		arg.timeSlot, arg.timed = c.Scope.TimeOf(arg.Path)
	}
	if arg.Type&^Null == Number && !arg.timed && unitOf(call) == "" {
		c.fail(arg.At, c.Scope.unitAdvice()+", or s, us, ns", "%s takes a time, and a number has no unit", call.Name)
	}
}

// unitAdvice says how a number gets a unit of time.
func (s *Scope) unitAdvice() string {
	if s.Locate != nil {
		return "time.unit = 'ms' among the source's options"
	}
	return `timestamp(x, "ms")`
}

// unitOf returns the unit of the numbers that a call takes as times, or "".
func unitOf(call *Node) string {
	if (call.Name == "timestamp" || call.Name == "timestamp_us" || call.Name == "fit_time") && len(call.Args) > 1 {
		return call.Args[1].Value.Text()
	}
	if call.Name == "fit_date" {
		return "ms"
	}
	return ""
}

// call compiles a call, and reads and writes the times that it takes and gives.
func (c *compiler) call(n *Node, args []evalFn) evalFn {
	f := functions[n.Name]
	for i, arg := range n.Args {
		if f.typeOf(i) == moment {
			args[i] = c.micros(n, arg, args[i])
		}
	}
	eval := once(n, ofMillis(n, call(n, args, c.fault(n, BadValue, ""))))
	if !f.time {
		return eval
	}
	if c.unwritten == nil {
		c.unwritten = make(map[*Node]evalFn)
	}
	c.unwritten[n] = c.refusingNull(n, eval)
	return once(n, func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		return crdt.Text(times.MicroText(v.Int())), nil
	})
}

const noTime = "of what is no time in the years 1 to 9999"

// micros evaluates an argument of a call as the microseconds of a time. What is no time yet is cut to milliseconds, unless the function
// is one that reads microseconds.
func (c *compiler) micros(call, arg *Node, eval evalFn) evalFn {
	if unwritten := c.unwritten[arg]; unwritten != nil {
		return unwritten
	}
	unit, wrong := unitOf(call), c.fault(call, BadValue, "%s %s", call.Name, noTime)
	if strings.HasPrefix(call.Name, "fit_") && arg.Op == Field { // its place may be the star of a SELECT
		wrong = c.fault(call, BadValue, "%s is no time in the years 1 to 9999", arg.Name)
	}
	wrong.notATime = true
	texts, _ := times.NewClock("", "", time.UTC)
	numbers, _ := times.NewClock(unit, "", time.UTC)
	unitless := c.fault(call, BadValue, "%s of a number without a unit, as %s has,", call.Name, c.Scope.unitAdvice())
	ambiguous := c.fault(call, BadValue, "%s of a number that is a time in %s and in a coarser unit", call.Name, unit)
	timed := arg.timed
	fine := arg.Time || functions[call.Name].micros
	ofDate := call.Name == "fit_date"
	fits := call.Name == "fit_time" || ofDate
	return func(rec []crdt.Value) (crdt.Value, error) {
		if timed && rec[arg.timeSlot].Text() != "" && rec[arg.timeSlot].Kind() != crdt.KindDecimal { // its source knows that it is no time, or a special one
			return crdt.Null(), wrong.of(rec[arg.Slot])
		}
		if timed && !rec[arg.timeSlot].IsNull() {
			us := slotMicros(rec[arg.timeSlot])
			if !fine {
				us -= remainder(us, 1000)
			}
			return crdt.Int(us), nil
		}
		v, err := eval(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		if ofDate && v.Kind() == crdt.KindInt && times.IsFarDate(v.Int()) {
			return v, wrong.of(v)
		}
		if fits && v.Kind() == crdt.KindInt {
			if unit != "ms" && times.FitsCoarser(v.Int(), unit) {
				return v, ambiguous
			}
			if us, ok := times.Fit(v.Int(), unit); ok {
				return crdt.Int(us), nil
			}
		}
		ms, err := texts.Parse(v)
		if err != nil && unit != "" {
			if v.Kind() == crdt.KindDecimal {
				v = crdt.Text(plain(v))
			}
			ms, err = numbers.Parse(v)
		}
		if err == nil && fine {
			return crdt.Int(1000*ms + times.CutOff(v, unit)), nil
		}
		if err == nil {
			return crdt.Int(1000 * ms), nil
		}
		if _, isNumber := number(v); isNumber && unit == "" {
			return v, unitless
		}
		return v, wrong.of(v)
	}
}

// slotMicros returns the microseconds of what a slot of Scope.TimeOf holds.
func slotMicros(v crdt.Value) int64 {
	if v.Kind() == crdt.KindInt {
		return 1000 * v.Int()
	}
	ms, _ := decimal.Round(v, 3)
	us, _ := ms.Units()
	return us
}

// instant returns the result of a function that gives a time: some milliseconds, and the microseconds beyond them.
func instant(ms, us int64) (crdt.Value, string) {
	if !times.InRange(ms) {
		return crdt.Value{}, outOfYears
	}
	return crdt.Int(1000*ms + us), ""
}

func millisOf(t crdt.Value) int64 { return times.FloorDiv(t.Int(), 1000) }

func fnMicros(t, _, _ crdt.Value) (crdt.Value, string)    { return t, "" }
func fnMillis(t, _, _ crdt.Value) (crdt.Value, string)    { return crdt.Int(millisOf(t)), "" }
func fnTimestamp(t, _, _ crdt.Value) (crdt.Value, string) { return crdt.Int(1000 * millisOf(t)), "" }

func orderTimes(x, y crdt.Value) (int, bool) { return times.Compare(x.Text(), y.Text()), true }

// choice returns an argument of a call that must be one of some words.
func (c *check) choice(call *Node, argument int, words ...string) string {
	expected := "one of " + strings.Join(words, ", ") + ", in quotes"
	v, ok := c.literal(call, argument, crdt.KindText, expected)
	if ok && !slices.Contains(words, v.Text()) {
		c.fail(call.Args[argument].At, expected, "%s has the unit %s", call.Name, strconv.Quote(strict.Shorten(v.Text())))
	}
	return v.Text()
}

func checkFineUnit(c *check, call *Node) evaluator {
	c.choice(call, 1, "ms", "us", "ns")
	return nil
}

func checkUnit(c *check, call *Node) evaluator {
	c.choice(call, 1, "s", "ms", "us", "ns")
	return nil
}

// zone returns the zone that an argument of a call names, and UTC if that is left out.
func (c *check) zone(call *Node, argument int) *time.Location {
	const expected = `a name of the time zone database in quotes, such as "Europe/Zurich"`
	v, ok := c.literal(call, argument, crdt.KindText, expected)
	if !ok {
		return time.UTC
	}
	z, err := zone.Load(v.Text())
	if err != nil || v.Text() == "" {
		c.fail(call.Args[argument].At, expected, "unknown time zone %q%s", strict.Shorten(v.Text()), strict.DidYouMean(v.Text(), zone.Names()))
		return time.UTC
	}
	return z
}

// inZone returns the evaluator of a function of a time and a zone, which an argument of the call names or computes.
func (c *check) inZone(call *Node, argument int, f func(t crdt.Value, z *time.Location) (crdt.Value, string)) evaluator {
	if argument >= len(call.Args) || call.Args[argument].Value.Kind() == crdt.KindText {
		z := c.zone(call, argument)
		return func(t, _, _ crdt.Value) (crdt.Value, string) { return f(t, z) }
	}
	return func(t, second, third crdt.Value) (crdt.Value, string) {
		z := zone.Find([...]crdt.Value{t, second, third}[argument].Text())
		if z == nil {
			return t, noZone
		}
		return f(t, z)
	}
}

func month(t time.Time) int   { return int(t.Month()) }
func quarter(t time.Time) int { return (month(t) + 2) / 3 }

// weekday counts as ISO 8601 does, from 1 for Monday.
func weekday(t time.Time) int { return (int(t.Weekday())+6)%7 + 1 }

func week(t time.Time) int {
	_, n := t.ISOWeek()
	return n
}

// firstDays has the first day of each unit of the calendar that a time lies in, as a month and a day of its year.
var firstDays = map[string]func(t time.Time) (int, int){
	"day":     func(t time.Time) (int, int) { return month(t), t.Day() },
	"week":    func(t time.Time) (int, int) { return month(t), t.Day() - weekday(t) + 1 },
	"month":   func(t time.Time) (int, int) { return month(t), 1 },
	"quarter": func(t time.Time) (int, int) { return 3*quarter(t) - 2, 1 },
	"year":    func(time.Time) (int, int) { return 1, 1 },
}

var clockUnits = map[string]int64{"second": 1000, "minute": 60_000, "hour": 3_600_000}

func prepareTruncate(c *check, call *Node) evaluator {
	unit := c.choice(call, 1, slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(clockUnits)), maps.Keys(firstDays))))...)
	size, firstDay := clockUnits[unit], firstDays[unit]
	return c.inZone(call, 2, func(t crdt.Value, z *time.Location) (crdt.Value, string) {
		if firstDay == nil { // an hour that the clocks show twice stays two hours
			return instant(millisOf(t)-remainder(times.ToLocal(millisOf(t), z), size), 0)
		}
		local := time.UnixMicro(t.Int()).In(z)
		m, d := firstDay(local)
		return instant(times.FromLocal(time.Date(local.Year(), time.Month(m), d, 0, 0, 0, 0, time.UTC).UnixMilli(), z), 0)
	})
}

// remainder returns a modulo a positive b, which is never negative.
func remainder(a, b int64) int64 {
	r := a % b
	if r < 0 {
		r += b
	}
	return r
}

func fnBinTime(t, y, origin crdt.Value) (crdt.Value, string) {
	size, ok := integer(y)
	if !ok || size <= 0 {
		return t, noStride
	}
	since := times.FloorDiv(t.Int()-origin.Int(), 1000)
	return instant(millisOf(origin)+since-remainder(since, size), remainder(origin.Int(), 1000))
}

// fnAddMonths ends at the last day of a month that lacks the time's day.
func fnAddMonths(t, y, _ crdt.Value) (crdt.Value, string) {
	months, ok := integer(y)
	if !ok {
		return t, notWhole
	}
	if magnitude(months) > 12*9999 {
		return t, outOfYears
	}
	from := time.UnixMicro(t.Int()).UTC()
	to := from.AddDate(0, int(months), 0)
	if to.Day() != from.Day() {
		to = to.AddDate(0, 0, -to.Day())
	}
	return instant(to.UnixMilli(), remainder(t.Int(), 1000))
}

// shifting prepares a function that moves a time by the offset of a zone.
func shifting(shift func(ms int64, z *time.Location) int64) func(*check, *Node) evaluator {
	return func(c *check, call *Node) evaluator {
		return c.inZone(call, 1, func(t crdt.Value, z *time.Location) (crdt.Value, string) {
			return instant(shift(millisOf(t), z), remainder(t.Int(), 1000))
		})
	}
}

// layout returns the second argument of a call, which is a layout of package time. One that is to be read needs a whole date.
func (c *check) layout(call *Node, reads bool) string {
	const expected = `a layout of Go's reference time in quotes, such as "2006-01-02 15:04:05"`
	v, ok := c.literal(call, 1, crdt.KindText, expected)
	switch layout := v.Text(); {
	case !ok:
	case len(layout) > times.MaxLayout || time.Unix(1e9, 0).UTC().Format(layout) == layout:
		c.fail(call.Args[1].At, expected, "%s has the layout %q", call.Name, strict.Shorten(layout))
	case reads && !times.KeepsDate(layout):
		c.fail(call.Args[1].At, expected, "the layout %q lacks the year, the month or the day", layout)
	}
	return v.Text()
}

// prepareFormat keeps the last text, since most records have the second of the one before.
func prepareFormat(c *check, call *Node) evaluator {
	layout, z := c.layout(call, false), c.zone(call, 2)
	format := func(us int64) crdt.Value { return crdt.Text(time.UnixMicro(us).In(z).Format(layout)) }
	if format(0) != format(999_999) { // it shows fractions
		return func(t, _, _ crdt.Value) (crdt.Value, string) { return format(t.Int()), "" }
	}
	type formatted struct {
		second int64
		text   crdt.Value
	}
	var last atomic.Pointer[formatted] // a program is shared
	return func(t, _, _ crdt.Value) (crdt.Value, string) {
		second, f := t.Int()-remainder(t.Int(), 1e6), last.Load()
		if f == nil || f.second != second {
			f = &formatted{second, format(second)}
			last.Store(f)
		}
		return f.text, ""
	}
}

func prepareParse(c *check, call *Node) evaluator {
	clock, _ := times.NewClock("", c.layout(call, true), c.zone(call, 2))
	fine := call.Name == "parse_time_us"
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		own := *clock // a clock has a cache, and a program is shared
		ms, err := own.Parse(x)
		if err != nil {
			return x, otherLayout
		}
		if fine {
			return instant(ms, times.CutOff(x, ""))
		}
		return instant(ms, 0)
	}
}

// timePart prepares a function that gives a part of what a zone's clocks show.
func timePart(part func(time.Time) int) func(*check, *Node) evaluator {
	return func(c *check, call *Node) evaluator {
		z := c.zone(call, 1)
		return func(t, _, _ crdt.Value) (crdt.Value, string) {
			return crdt.Int(int64(part(time.UnixMicro(t.Int()).In(z)))), ""
		}
	}
}
