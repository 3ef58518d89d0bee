package draft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/times"
)

// A number counts as a time if it lies between 1990 and 2100. At most one unit puts it there.
const from1990, to2100 = 631_152_000_000, 4_102_444_800_000

const noTime = crdt.MinTime

var units = []string{"s", "ms", "us", "ns"}

// layouts returns the ways to write a time that are tried, besides ISO 8601.
var layouts = sync.OnceValue(func() (all []string) {
	for _, day := range []string{"2006/1/2", "2006-1-2", "2006.1.2", "2/1/2006", "1/2/2006", "2.1.2006", "2-1-2006", "1-2-2006",
		"2/1/06", "1/2/06", "06/01/02", "02.01.06", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "Jan 2 2006",
		"2-Jan-2006", "2-Jan-06", "2/Jan/2006", "Mon, 2 Jan 2006", "Mon Jan 2 2006"} {
		all = append(all, day)
		for _, between := range []string{" ", "T", ", ", ":"} {
			for _, clock := range []string{"15:04", "15:04:05", "3:04 PM", "3:04:05 PM", "3:04 pm", "3:04:05 pm"} {
				for _, zone := range []string{"", "Z07:00", " -0700", " MST"} {
					all = append(all, day+between+clock+zone)
				}
			}
		}
	}
	return append(all, "20060102", "2006010215", "200601021504", "20060102150405", "20060102T150405", "20060102T150405Z0700", time.ANSIC, time.UnixDate, time.RubyDate)
})

// reading is one way to read a field as event times: by a unit, by a layout, or as ISO 8601 if it has neither.
type reading struct {
	*field
	unit, layout string
	times        []int64 // for each record; noTime where it has none
	count        int     // of those that have one
}

// parser returns what reads one value, with a zone for local times.
func (r reading) parser(zone *time.Location) func(crdt.Value) int64 {
	c, err := times.NewClock(r.unit, r.layout, zone)
	if err == nil {
		c.Integers = r.inDigits()
	}
	return func(v crdt.Value) int64 {
		if err != nil {
			return noTime
		}
		if ms, err := c.Parse(v); err == nil {
			return ms
		}
		return noTime
	}
}

// inDigits reports whether the layout has only digits, so that its times look like numbers.
func (r reading) inDigits() bool { return r.layout != "" && digitsIn(r.layout) == len(r.layout) }

func (r reading) read() reading {
	r.times = lists.Map(r.values, r.parser(time.UTC))
	r.count = len(r.known())
	return r
}

// known returns the times of the records that have one.
func (r reading) known() []int64 {
	return lists.Filter(r.times, func(ms int64) bool { return ms != noTime })
}

// first returns the first record that has a time.
func (r reading) first() int {
	return slices.IndexFunc(r.times, func(ms int64) bool { return ms != noTime })
}

// local reports whether the times lack an offset from UTC.
func (r reading) local() bool {
	return r.parser(time.FixedZone("", 3600))(r.values[r.first()]) != r.times[r.first()]
}

// readings returns the ways in which most records have a time in a field, those that read more records first.
func readings(f *field) (found []reading) {
	const probes = 5
	present := lists.Filter(f.values, func(v crdt.Value) bool { return v.Kind() != crdt.KindNull })
	var some []crdt.Value
	for i := 0; i < len(present); i += len(present)/probes + 1 {
		if text := present[i].AppendJSON(nil); len(text) < 50 && digitsIn(string(text)) >= 4 {
			some = append(some, present[i])
		}
	}
	if some == nil {
		return nil
	}
	all := lists.Map(units, func(unit string) reading { return reading{field: f, unit: unit} })
	for _, layout := range append([]string{""}, layouts()...) {
		all = append(all, reading{field: f, layout: layout})
	}
	for _, r := range all {
		parse := r.parser(time.UTC)
		plausible := func(v crdt.Value) bool {
			ms := parse(v)
			spelled := r.unit == "" && v.Kind() == crdt.KindText && (!r.inDigits() || r.layout == "20060102") // it is no number since 1970
			return (ms >= from1990 && ms < to2100) || (ms != noTime && spelled)
		}
		if !slices.ContainsFunc(some, plausible) {
			continue
		}
		if r = r.read(); r.count > len(f.values)/2 && (r.unit == "" || lists.Count(f.values, plausible) > len(f.values)/2) {
			found = append(found, r)
		}
	}
	slices.SortStableFunc(found, func(a, b reading) int { return cmp.Compare(b.count, a.count) })
	return found
}

// only returns the best of a field's readings. It fails if another one gives a record another time, and the sample does not
// rule that one out.
func only(all []reading) (reading, error) {
	best := all[0]
	for _, other := range all[1:] {
		differs, ruledOut := -1, other.count < best.count && !other.inDigits() // a unit reads any number, so its count proves nothing
		for i, ms := range other.times {
			ruledOut = ruledOut && (ms == noTime || best.times[i] != noTime)
			if differs < 0 && ms != noTime && best.times[i] != noTime && ms != best.times[i] {
				differs = i
			}
		}
		if differs >= 0 && !ruledOut {
			day := func(r reading) string { return time.UnixMilli(r.times[differs]).UTC().Format("2 January 2006") }
			return best, fmt.Errorf("the date %s in field %s can be %s or %s: give %s or %s", best.values[differs].AppendJSON(nil), scalar(best.name()),
				day(best), day(other), best.flag(), other.flag())
		}
	}
	return best, nil
}

// flag returns the flag that chooses a reading.
func (r reading) flag() string {
	if r.unit != "" {
		return "--time-unit " + r.unit
	}
	return fmt.Sprintf("--time-layout %q", cmp.Or(r.layout, time.RFC3339))
}

// readingsFor returns a field's readings, or the one that the flags choose if it reads any record.
func (o Options) readingsFor(f *field) []reading {
	if o.Unit == "" && o.Layout == "" {
		return readings(f)
	}
	r := reading{field: f, unit: o.Unit, layout: o.Layout}.read()
	if r.count == 0 {
		return nil
	}
	return []reading{r}
}

// eventTime finds the time of the records.
func (s *Sample) eventTime(o Options) (reading, error) {
	switch {
	case o.Unit != "" && !slices.Contains(units, o.Unit):
		return reading{}, fmt.Errorf("--time-unit %q: want s, ms, us or ns", o.Unit)
	case o.Layout != "" && (o.Unit != "" || len(o.Layout) > times.MaxLayout || !times.KeepsDate(o.Layout)):
		return reading{}, fmt.Errorf(`--time-layout %q: want 2 January 2006, 15:04:05 as the records would write it, such as "02.01.2006 15:04", and no --time-unit`, o.Layout)
	case o.Time == "":
		return s.searchTime(o)
	}
	f, err := s.find("--time", o.Time)
	if err != nil {
		return reading{}, err
	}
	if all := o.readingsFor(f); all != nil {
		return only(all)
	}
	example, _ := lists.Find(f.values, func(v crdt.Value) bool { return v.Kind() != crdt.KindNull })
	return reading{}, fmt.Errorf("field %s has %.60s, which is not recognized as a time: %s", scalar(f.name()), example.AppendJSON(nil), howToRead)
}

const howToRead = `give --time-unit s, ms, us or ns for numbers since 1970, or --time-layout for texts, such as "02.01.2006 15:04"`

// searchTime looks at all fields. A large number may be anything, so it yields to a text and to a field that is named like a time.
func (s *Sample) searchTime(o Options) (reading, error) {
	var sure, possible [][]reading
	for _, f := range s.fields {
		all := o.readingsFor(f)
		switch {
		case all == nil:
		case all[0].inDigits() && !f.digits && all[0].values[all[0].first()].Kind() == crdt.KindInt && f.namedLike(timeWords):
			possible = append(possible, all) // such as a day beside the exact time
		case all[0].unit == "" && all[0].values[all[0].first()].Kind() == crdt.KindText, f.namedLike(timeWords):
			sure = append(sure, all)
		case !f.namedLike(idWords):
			possible = append(possible, all)
		}
	}
	if sure == nil {
		sure = possible
	}
	switch {
	case sure == nil:
		return reading{}, fmt.Errorf("no field of the sample has a timestamp in most records: name one of %s with --time, and %s", namesOf(s.fields), howToRead)
	case !lists.All(sure, func(all []reading) bool { return slices.Equal(all[0].times, sure[0][0].times) }):
		return reading{}, errors.New("several fields have times: " + namesOf(lists.Map(sure, func(all []reading) *field { return all[0].field })) +
			"; name the one that says when the event happened with --time")
	}
	return only(sure[0])
}

// lacksHeader reports whether the name of a CSV column is one of its times.
func (r reading) lacksHeader() bool { return r.parser(time.UTC)(crdt.Text(r.name())) != noTime }
