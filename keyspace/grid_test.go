package keyspace

import (
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
)

const (
	minute = int64(60_000)
	hour   = 60 * minute
)

// listed lists the windows whose wall-clock starts lie in [from, to), by end. bound makes an instant of a wall-clock time. Of windows
// with one end the first stays.
func listed(w Window, from, to int64, bound func(int64) int64) (all []span) {
	add := func(start, end int64) {
		if s := (span{bound(start), bound(end)}); s.start < s.end && (len(all) == 0 || all[len(all)-1].end < s.end) {
			all = append(all, s)
		}
	}
	for start := floorDiv(from, w.Period())*w.Period() + w.Offset; start < to; start += w.Period() {
		for length := w.Every; w.Kind == Cumulative && length < w.Size; length += w.Every {
			add(start, start+length)
		}
		add(start, start+w.Size)
	}
	return all
}

// checkGrid compares every method with a list of all windows around et.
func checkGrid(t *rapid.T, w Window, all []span, et, wm, lateness int64) {
	if err := w.Validate(); err != nil {
		t.Fatal(err)
	}
	next := slices.IndexFunc(all, func(s span) bool { return s.end > et })
	if w.LastEnd(et) != all[next-1].end || w.NextEnd(et) != all[next].end {
		t.Fatalf("%d lies between the ends %d and %d, not %d and %d", et, all[next-1].end, all[next].end, w.LastEnd(et), w.NextEnd(et))
	}
	time, class, ok := w.Place(et, wm, lateness)
	holds := func(s span) bool { return s.start <= et && et < s.end }
	open := func(s span) bool { return holds(s) && s.end+lateness > wm }
	if ok != slices.ContainsFunc(all, open) {
		t.Fatalf("placed: %v", ok)
	}
	if !ok {
		return
	}
	var served []span
	for _, s := range all {
		from, to := w.SlotRange(s.end)
		if reads := from <= time && time <= to && w.Serves(time, class, s.end); reads != open(s) {
			t.Fatalf("window %v reads slot (%d,%d): %v, is open: %v", s, time, class, reads, open(s))
		}
		if open(s) {
			served = append(served, s)
		}
		if holds(s) && w.Start(s.end) != s.start {
			t.Fatalf("window %v starts at %d", s, w.Start(s.end))
		}
	}
	if first, last := w.Windows(time, class); first != served[0].end || last != served[len(served)-1].end || last != w.EndOfLast(et) {
		t.Fatalf("slot (%d,%d) serves ends %d..%d, open are %v", time, class, first, last, served)
	}
	if later := w.EndOfLast(et + w.Period()); w.NextSlot(time) <= time || later > time && later < w.NextSlot(time) {
		t.Fatalf("after the slot at %d comes one at %d, not before %d", time, later, w.NextSlot(time))
	}
}

func TestAlignedWindowsAgreeWithTheirDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := Window{Kind: rapid.SampledFrom([]WindowKind{Tumbling, Hopping, Cumulative}).Draw(t, "kind"), Size: rapid.Int64Range(1, 30).Draw(t, "size")}
		switch w.Kind {
		case Hopping:
			w.Every = rapid.Int64Range(1, w.Size).Draw(t, "every")
		case Cumulative:
			w.Every, w.Size = w.Size/5+1, (w.Size/5+1)*rapid.Int64Range(1, 6).Draw(t, "slices")
		}
		w.Offset = rapid.Int64Range(0, w.Period()-1).Draw(t, "offset")
		all := listed(w, -300, 300, func(wall int64) int64 { return wall })
		for range 10 {
			wm := rapid.OneOf(rapid.Int64Range(-150, 150), rapid.SampledFrom([]int64{crdt.MinTime, crdt.MaxTime})).Draw(t, "wm")
			checkGrid(t, w, all, rapid.Int64Range(-100, 100).Draw(t, "et"), wm, rapid.Int64Range(0, 20).Draw(t, "lateness"))
		}
	})
}

// changes are days on which clocks do something unusual.
var changes = [][2]string{
	{"Europe/Zurich", "2026-03-29"}, {"Europe/Zurich", "2026-10-25"},
	{"America/Sao_Paulo", "2018-11-04"}, {"America/Sao_Paulo", "2018-02-18"}, // midnight is skipped; the hour before it comes twice
	{"America/Havana", "2026-11-01"},      // midnight comes twice
	{"America/St_Johns", "2010-11-07"},    // at 00:01 the day before comes back
	{"Australia/Lord_Howe", "2026-04-05"}, // by half an hour
	{"Pacific/Apia", "2011-12-30"},        // the whole day is skipped
	{"Asia/Kathmandu", "1986-01-01"},
	{"Europe/Zurich", "2040-12-31"}, {"Australia/Sydney", "2096-12-31"}, // by rule alone, in a leap year
}

func TestWindowsInTimeZonesAgreeWithTheirDefinition(t *testing.T) {
	long.Test(t, "it tries many random cases")
	windows := []Window{{Kind: Tumbling, Size: Day}, {Kind: Tumbling, Size: 2 * Day}, {Kind: Hopping, Size: 2 * Day, Every: Day},
		{Kind: Hopping, Size: 3 * Day, Every: 2 * Day}, {Kind: Cumulative, Size: Day, Every: hour}, {Kind: Cumulative, Size: Day, Every: 30 * minute},
		{Kind: Cumulative, Size: 2 * Day, Every: Day}}
	for _, c := range changes {
		place, err := time.LoadLocation(c[0])
		day, err2 := time.Parse(time.DateOnly, c[1])
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		around := day.UnixMilli()
		bounds := map[int64]int64{} // for each minute of wall-clock time the first at which clocks show it, or a later one
		for at, next := around-16*Day, around-15*Day; at < around+16*Day; at += minute {
			for ; next <= at+shift(time.UnixMilli(at).In(place)); next += minute {
				bounds[next] = at
			}
		}
		rapid.Check(t, func(t *rapid.T) {
			w := rapid.SampledFrom(windows).Draw(t, "window")
			w.Zone, w.Offset = place, rapid.SampledFrom([]int64{0, 0, 150 * minute, 23 * hour}).Draw(t, "offset")
			all := listed(w, around-10*Day, around+9*Day, func(wall int64) int64 { return bounds[wall] })
			for et := around - 2*Day - rapid.Int64Range(0, 1).Draw(t, "ms"); et < around+2*Day; et += 15 * minute * rapid.Int64Range(1, 40).Draw(t, "step") {
				checkGrid(t, w, all, et, et+hour*rapid.Int64Range(-5, 50).Draw(t, "wm"), hour)
			}
		})
	}
}

func TestWindowsOfMonthsAgreeWithTheCalendar(t *testing.T) {
	zurich, err := time.LoadLocation("Europe/Zurich")
	if err != nil {
		t.Fatal(err)
	}
	windows := []Window{{Kind: Tumbling, Size: Month}, {Kind: Tumbling, Size: 3 * Month}, {Kind: Tumbling, Size: 12 * Month},
		{Kind: Hopping, Size: 3 * Month, Every: Month}, {Kind: Hopping, Size: 3 * Month, Every: 2 * Month},
		{Kind: Cumulative, Size: Month, Every: Day}, {Kind: Cumulative, Size: 2 * Month, Every: Day}, {Kind: Cumulative, Size: 12 * Month, Every: Month}}
	rapid.Check(t, func(t *rapid.T) {
		w := rapid.SampledFrom(windows).Draw(t, "window")
		w.Months, w.Offset = true, rapid.SampledFrom([]int64{0, 0, 6 * hour, 27 * Day, w.Period() - Month}).Draw(t, "offset")
		place := time.UTC
		if rapid.Bool().Draw(t, "zoned") {
			place, w.Zone = zurich, zurich
		}
		year := rapid.SampledFrom([]int64{1969, 2023, 2024, 2100}).Draw(t, "year")
		all := listed(w, (year-1972)*12*Month, (year-1966)*12*Month, func(wall int64) int64 {
			month, rest := time.January+time.Month(floorDiv(wall, Month)), floorMod(wall, Month)
			return min(time.Date(1970, month, 1, 0, int(rest/minute), 0, 0, place).UnixMilli(), time.Date(1970, month+1, 1, 0, 0, 0, 0, place).UnixMilli())
		})
		for month := time.January; month <= time.December; month++ {
			et := time.Date(int(year), month, 1, 0, 0, 0, 0, place).UnixMilli() + 6*hour*rapid.Int64Range(-6, 6).Draw(t, "et") - rapid.Int64Range(0, 1).Draw(t, "ms")
			checkGrid(t, w, all, et, et+Day*rapid.Int64Range(-5, 50).Draw(t, "wm"), hour)
		}
	})
}

func TestDailyWindowsFollowDaylightSavingTime(t *testing.T) {
	place, err := time.LoadLocation("Europe/Zurich")
	if err != nil {
		t.Fatal(err)
	}
	w := Window{Kind: Tumbling, Size: Day, Zone: place}
	for at, want := range map[string]string{
		"2026-03-29T12:00:00Z": "2026-03-28T23:00:00Z 23h0m0s",
		"2026-10-25T22:59:59Z": "2026-10-24T22:00:00Z 25h0m0s",
		"2026-10-25T23:00:00Z": "2026-10-25T23:00:00Z 24h0m0s",
	} {
		et, _ := time.Parse(time.RFC3339, at)
		end, _, _ := w.Place(et.UnixMilli(), crdt.MinTime, 0)
		start := time.UnixMilli(w.Start(end)).UTC()
		if got := start.Format(time.RFC3339) + " " + time.UnixMilli(end).Sub(start).String(); got != want {
			t.Errorf("%s: %s, want %s", at, got, want)
		}
	}
	for _, infinite := range []int64{crdt.MinTime, crdt.MaxTime} {
		if w.LastEnd(infinite) != infinite || w.NextEnd(infinite) != infinite || w.EndOfLast(infinite) != infinite {
			t.Errorf("%d does not stay", infinite)
		}
	}
}
