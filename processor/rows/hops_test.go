package rows_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// eachMinute returns the slots of a job that has one aggregate, with some values for each key in each minute. No two values are equal.
func eachMinute(j *plan.Plan, minutes, keys, values int) (list []crdt.Delta) {
	for minute := range int64(minutes) {
		time, class, _ := j.Last().Window.Place(minute*60_000, crdt.MinTime, 0)
		for key := range int64(keys) {
			cell := crdt.NewCell(j.Last().Schema())
			for i := range int64(values) {
				cell.Touch(minute * 60_000)
				cell.Add(0, crdt.Text(fmt.Sprintf("%d-%d-%030d", i, minute, 0)), crdt.Order{})
			}
			list = append(list, crdt.Delta{Slot: crdt.Slot{Time: time, Key: crdt.Int(key).AppendKey(nil), Class: class}, Cell: cell.AppendTo(nil)})
		}
	}
	return list
}

func jobOf(t testing.TB, window, aggregate string) *plan.Plan {
	return mustParse(t, fmt.Sprintf("{name: j, window: %s, sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: %s}}]}", window, aggregate))
}

func liveBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestHoppingWindowsHoldAFewTimesTheirRoom(t *testing.T) {
	const room = 512 << 10
	for _, c := range []struct {
		window, aggregate     string
		minutes, keys, values int
		rows, total           int64
	}{
		{"{hopping: 1d, every: 1m}", "count()", 1, 100, 1, 144_000, 144_000},
		{"{hopping: 100m, every: 1m}", "count()", 100, 200, 1, 199 * 200, 100 * 100 * 200},
		{"{hopping: 2m, every: 1m}", "count()", 2, 20_000, 1, 3 * 20_000, 4 * 20_000},
		{"{cumulative: 2m, every: 1m}", "count()", 1, 20_000, 1, 2 * 20_000, 2 * 20_000},
		{"{hopping: 200m, every: 1m}", "distinct(v)", 200, 1, 20, 399, 200 * 200 * 20},
	} {
		j := jobOf(t, c.window, c.aggregate)
		slots := rows.NewSorted(eachMinute(j, c.minutes, c.keys, c.values))
		before, most, made, total := liveBytes(), 0, int64(0), int64(0)
		err := rows.NewMaker(j.Last()).RowsWithin(rows.Everything(), []rows.Cursor{slots}, func(bytes int) bool { return bytes <= room }, func(r *rows.Row) error {
			if made%(c.rows/8) == 0 {
				most = max(most, liveBytes()-before)
			}
			made, total = made+1, total+r.Values[0].Int()
			return nil
		})
		if err != nil || made != c.rows || total != c.total || most > 4*room {
			t.Errorf("%+v: %d rows count %d and hold %d bytes: %v", c, made, total, most, err)
		}
		runtime.KeepAlive(slots)
	}
}

// BenchmarkHoppingRows makes all rows of a day's events. A row should cost the same, however many slices it has.
func BenchmarkHoppingRows(b *testing.B) {
	for _, c := range []struct{ slices, minutes, keys int }{{144, 1440, 50}, {1440, 1440, 50}, {1440, 1, 1000}} {
		b.Run(fmt.Sprintf("slices=%d/minutes=%d/keys=%d", c.slices, c.minutes, c.keys), func(b *testing.B) {
			j := jobOf(b, fmt.Sprintf("{hopping: %dm, every: 1m}", c.slices), "count()")
			slots, made := eachMinute(j, c.minutes, c.keys, 1), 0
			for b.Loop() {
				if err := rows.NewMaker(j.Last()).Rows(rows.Everything(), rows.NewSorted(slots), func(*rows.Row) error { made++; return nil }); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(made), "ns/row")
		})
	}
}
