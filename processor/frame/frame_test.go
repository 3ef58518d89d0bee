package frame

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Each value takes a little more than a quarter of the room, so a frame can hold three.
func TestAFrameThatPassesItsRoomSaysSoAndRecovers(t *testing.T) {
	const tooLong = -1
	large := crdt.Text(strings.Repeat("x", MaxBytes/4))
	times := []int64{0, 1, 2, 3, 4, 13, 30}
	for bounds, want := range map[[2]int64][]int64{
		{-10, 0}:              {1, 2, 3, tooLong, tooLong, 3, 1},
		{plan.Unbounded, 0}:   {1, 2, 3, 4, 5, 6, 7},
		{plan.Unbounded, -10}: {0, 0, 0, tooLong, tooLong, 4, 6},
	} {
		f := New(&plan.Frame{Aggregate: plan.Aggregate{Op: crdt.OpCount}, From: bounds[0], To: bounds[1], ByTime: true})
		f.Reset()
		for row, time := range times {
			v := Value{large, 1000 * time, int64(row)}
			f.Push(v)
			got := crdt.Int(tooLong)
			if f.Slide(v) {
				got, _ = f.Result()
			}
			if got.Int() != want[row] || f.bytes > MaxBytes {
				t.Errorf("the frame %v at %d counts %d in %d bytes, want %d", bounds, time, got.Int(), f.bytes, want[row])
			}
		}
	}
}
