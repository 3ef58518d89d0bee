package times

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/zone"
)

func clockOf(t testing.TB, unit, layout, name string) *Clock {
	t.Helper()
	z, err := zone.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	c, err := NewClock(unit, layout, z)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAClockReadsTimesByItsLayoutAndZone(t *testing.T) {
	iso, zurich, day := clockOf(t, "", "", ""), clockOf(t, "", "", "Europe/Zurich"), clockOf(t, "", "02.01.2006 15:04", "Europe/Zurich")
	named := clockOf(t, "", "2006-01-02 15:04:05 MST", "")
	for _, c := range []struct {
		clock      *Clock
		text, want string // "" is refused
	}{
		{iso, "2024-03-05T09:00:00Z", "2024-03-05T09:00:00.000Z"}, {iso, "2024-03-05 09:00", "2024-03-05T09:00:00.000Z"},
		{iso, "2024-03-05t09:00:00z", "2024-03-05T09:00:00.000Z"}, {iso, "2024-03-05 11:00:00+0200", "2024-03-05T09:00:00.000Z"},
		{iso, "2024-03-05 11:00:00.25 +02:00", "2024-03-05T09:00:00.250Z"}, {iso, "2024-03-05T11+02", ""}, {iso, "2024-03-05T11:00+02", "2024-03-05T09:00:00.000Z"},
		{iso, "2024-03-05 09:00:00 UTC", "2024-03-05T09:00:00.000Z"}, {iso, "2024-03-05", "2024-03-05T00:00:00.000Z"}, {iso, "2024/03/05 09:00", "2024-03-05T09:00:00.000Z"},
		{iso, " 2024-03-05T09:00:00Z ", "2024-03-05T09:00:00.000Z"}, {iso, "2024-03/05", ""}, {iso, "05/03/2024", ""}, {iso, "2024-02-30", ""}, {iso, "", ""},
		{iso, "2016-12-31T3:59:59Z", ""}, {iso, "2016-12-31T23:59:59,5Z", ""}, {iso, "2016-12-31T23:59:59+24:00", ""}, {iso, "2016-12-31T23:59:59 EST", ""},
		{iso, "2016-12-31T23:59:60Z", "2016-12-31T23:59:59.999Z"}, {iso, "2017-01-01T00:59:60+01:00", "2016-12-31T23:59:59.999Z"},
		{iso, "2016-12-30T23:59:60Z", ""}, {iso, "2016-12-31T22:59:60Z", ""}, {iso, "2016-12-31T23:59:61Z", ""}, {iso, "2024-03-05T09:00:00 ", "2024-03-05T09:00:00.000Z"},
		{iso, "0001-01-01T00:00:00+00:01", ""}, {iso, "9999-12-31T23:59:59.9999Z", "9999-12-31T23:59:59.999Z"},
		// a local time, one that the clocks skip, and one that comes twice
		{zurich, "2024-07-01 12:00", "2024-07-01T10:00:00.000Z"}, {zurich, "2024-07-01 12:00Z", "2024-07-01T12:00:00.000Z"},
		{zurich, "2024-03-31 02:30", "2024-03-31T01:30:00.000Z"}, {zurich, "2024-03-31 03:00", "2024-03-31T01:00:00.000Z"}, {zurich, "2024-03-31 01:59", "2024-03-31T00:59:00.000Z"},
		{zurich, "2024-10-27 02:30", "2024-10-27T00:30:00.000Z"}, {zurich, "2024-10-27 03:00", "2024-10-27T02:00:00.000Z"}, {zurich, "2024-10-27 01:59", "2024-10-26T23:59:00.000Z"},
		{day, "27.10.2024 02:30", "2024-10-27T00:30:00.000Z"}, {day, "31.03.2024 02:30", "2024-03-31T01:30:00.000Z"},
		{named, "2024-03-05 09:00:00 UTC", "2024-03-05T09:00:00.000Z"}, {named, "2024-03-05 09:00:00 GMT", "2024-03-05T09:00:00.000Z"},
		{named, "2024-03-05 09:00:00 EST", ""}, {named, "2024-03-05 09:00:00 GMT+3", ""},
		{clockOf(t, "", "2006-01-02 15:04:05 -0700", "Europe/Zurich"), "2024-03-05 09:00:00 +0000", "2024-03-05T09:00:00.000Z"},
		{clockOf(t, "ms", "", ""), "1709629200000", "2024-03-05T09:00:00.000Z"}, {clockOf(t, "s", "", ""), " 1709629200.5", "2024-03-05T09:00:00.500Z"},
		{clockOf(t, "ms", "", ""), "now", ""},
	} {
		got := ""
		if ms, err := c.clock.Parse(crdt.Text(c.text)); err == nil {
			got = time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
		}
		if got != c.want {
			t.Errorf("%q of %v in %v: %s, want %s", c.text, c.clock.layout, c.clock.zone, got, c.want)
		}
	}
}

// TestLocalTimesFollowTheZone: whatever a clock of a zone shows is read as a time at which it shows that.
func TestLocalTimesFollowTheZone(t *testing.T) {
	for _, name := range []string{"Europe/Zurich", "America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu", "Africa/Casablanca"} {
		c := clockOf(t, "", "", name)
		for at := time.Date(2023, 1, 1, 0, 15, 0, 0, time.UTC); at.Year() < 2025; at = at.Add(30 * time.Minute) {
			shown := at.In(c.zone).Format("2006-01-02 15:04")
			ms, err := c.Parse(crdt.Text(shown))
			if back := time.UnixMilli(ms).In(c.zone).Format("2006-01-02 15:04"); err != nil || back != shown || ms > at.UnixMilli() {
				t.Fatalf("%s in %s: %s, %v", shown, name, back, err)
			}
		}
	}
}

func FuzzClock(f *testing.F) {
	f.Add("2024-03-05 09:00:00 +0200")
	f.Add("2016-12-31T23:59:60Z")
	iso := clockOf(f, "", "", "Europe/Zurich")
	f.Fuzz(func(t *testing.T, s string) {
		ms, err := iso.Parse(crdt.Text(s))
		if err == nil && (ms < Min || ms > Max) {
			t.Errorf("%q is %d", s, ms)
		}
		if at, goErr := time.Parse(time.RFC3339, s); goErr == nil && err == nil && at.UnixMilli() != ms {
			t.Errorf("%q is %d, %d to package time", s, ms, at.UnixMilli())
		}
	})
}

func BenchmarkClock(b *testing.B) {
	for _, c := range []struct {
		name  string
		clock *Clock
		value crdt.Value
	}{
		{"text", clockOf(b, "", "", ""), crdt.Text("2024-03-05T09:10:00Z")},
		{"ms", clockOf(b, "ms", "", ""), crdt.Int(1709629200000)},
		{"layout", clockOf(b, "", "2006-01-02 15:04:05", ""), crdt.Text("2024-03-05 09:10:00")},
		{"zone", clockOf(b, "", "", "Europe/Zurich"), crdt.Text("2024-03-05 09:10:00")},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				if _, err := c.clock.Parse(c.value); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
