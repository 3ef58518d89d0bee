package read

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestTheEdgesOfASpanTakeABoundedNumberOfRows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		times := rapid.Int64Range(crdt.MinTime, crdt.MaxTime)
		ends := rapid.SliceOfN(rapid.OneOf(times, rapid.Int64Range(0, 300)), 0, 500).Draw(t, "ends")
		slices.Sort(ends)
		span := rows.Everything()
		if rapid.Bool().Draw(t, "bounded") {
			span.From, span.To = times.Draw(t, "from"), times.Draw(t, "to")
		}
		within := func(span rows.Span) []int64 {
			return lists.Filter(ends, func(end int64) bool { return span.From < end && end <= span.To })
		}
		var got, want []int64
		steps := 0
		err := edgesOf(span, func(span rows.Span, each func(*rows.Row) error) error {
			steps++
			for _, end := range within(span) {
				steps++
				if err := each(&rows.Row{End: end}); err != nil {
					return err
				}
			}
			return nil
		}, func(r *rows.Row) error {
			got = append(got, r.End)
			return nil
		})
		if all := within(span); len(all) > 0 {
			want = slices.Compact([]int64{all[0], all[len(all)-1]})
		}
		if err != nil || !slices.Equal(got, want) || steps > 2*(64+2) {
			t.Fatalf("%v in %d seeks and rows (%v), want %v", got, steps, err, want)
		}
	})
}
