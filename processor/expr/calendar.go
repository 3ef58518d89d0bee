package expr

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/interval"
	"github.com/watershed-db/watershed/processor/expr/internal/javatime"
	"github.com/watershed-db/watershed/processor/times"
)

func fnInterval(x, _, _ crdt.Value) (crdt.Value, string) {
	us, ok := integer(x)
	if !ok {
		return x, notWhole
	}
	return crdt.Text(times.IntervalText(us)), ""
}

func fnIntervalMicros(x, _, _ crdt.Value) (crdt.Value, string) {
	us, ok := times.ParseInterval(x.Text())
	if !ok {
		return x, otherForm
	}
	return crdt.Int(us), ""
}

func fnToInterval(x, _, _ crdt.Value) (crdt.Value, string) {
	if us, ok := times.ParseInterval(x.Text()); ok { // this form may have microseconds
		return crdt.Text(times.IntervalText(us)), ""
	}
	read, expected := interval.Parse(x.Text())
	if expected != "" || read.Months != 0 {
		return x, noInterval
	}
	return crdt.Text(times.IntervalText(1000 * read.Millis)), ""
}

// fnMonthsBetween counts the months that can be added to the earlier time without passing the later one.
func fnMonthsBetween(from, to, z crdt.Value) (crdt.Value, string) {
	if from.Int() > to.Int() {
		n, _ := fnMonthsBetween(to, from, z)
		return crdt.Int(-n.Int()), ""
	}
	a := time.UnixMicro(from.Int()).UTC()
	b := time.UnixMicro(to.Int()).UTC()
	n := int64(12*(b.Year()-a.Year()) + month(b) - month(a))
	if reached, _ := fnAddMonths(from, crdt.Int(n), z); reached.Int() > to.Int() {
		n--
	}
	return crdt.Int(n), ""
}

const someLetters = "a pattern in quotes of yyyy, MM, MMM, dd, HH, hh, a, mm, ss, SSS, XXX, Z and 'text'"

// LettersProblem returns what is wrong with one of Java's patterns for writing or reading times, or nil.
func LettersProblem(pattern string, reads bool) *Problem {
	if len(pattern) > times.MaxLayout {
		return &Problem{At: Whole, What: "the pattern is too long", Expected: someLetters}
	}
	if _, err := javatime.Compile(pattern, reads); err != nil {
		return &Problem{At: Whole, What: err.Error(), Expected: someLetters}
	}
	return nil
}

// NamesOffset reports whether one of Java's patterns has an offset from UTC.
func NamesOffset(pattern string) bool {
	p, _ := javatime.Compile(pattern, true)
	return p.HasOffset()
}

// letters returns the second argument of a call, which is one of Java's patterns.
func (c *check) letters(call *Node, reads bool) javatime.Pattern {
	v, _ := c.literal(call, 1, crdt.KindText, someLetters)
	if problem := LettersProblem(v.Text(), reads); problem != nil {
		c.fail(call.Args[1].At, problem.Expected, "%s", problem.What)
	}
	p, _ := javatime.Compile(v.Text(), reads)
	return p
}

func prepareWriteTime(c *check, call *Node) evaluator {
	p := c.letters(call, false)
	z := c.zone(call, 2)
	return func(t, _, _ crdt.Value) (crdt.Value, string) {
		return crdt.Text(p.Format(time.UnixMicro(t.Int()).In(z))), ""
	}
}

// reading makes an evaluator that gives null for a text that is no time.
func reading(read func(string) (time.Time, bool)) evaluator {
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		t, ok := read(x.Text())
		switch {
		case !ok:
			return crdt.Null(), ""
		case t.Year() < 1 || t.Year() > 9999:
			return x, outOfYears
		}
		return crdt.Int(t.UnixMicro()), ""
	}
}

func prepareReadTime(c *check, call *Node) evaluator {
	if len(call.Args) == 1 {
		return reading(javatime.Timestamp)
	}
	return reading(c.letters(call, true).Parse)
}

func prepareReadInstant(c *check, call *Node) evaluator {
	return reading(c.letters(call, true).Instant)
}

// prepareScanTime takes a local time that the clocks show twice for the second, as Java's calendar does.
func prepareScanTime(c *check, call *Node) evaluator {
	const day = 24 * 3600 * 1000
	p := c.letters(call, true)
	z := c.zone(call, 2)
	return reading(func(s string) (time.Time, bool) {
		t, zoned, ok := p.Scan(s)
		if !ok || zoned || t.Year() < 1 || t.Year() > 9999 {
			return t, ok
		}
		local := t.UnixMilli()
		ms := times.FromLocal(local+day, z) - day
		if times.ToLocal(ms, z) != local {
			ms = times.FromLocal(local, z)
		}
		return time.UnixMilli(ms).UTC(), true
	})
}
