package owner

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// rows notes whether its region owns the shard when rows have to stand still, and when they may continue.
type rows struct {
	of    *shard.Machine
	owns  []bool
	holds atomic.Int32
}

func (r *rows) Hold(context.Context) (release func(), err error) {
	r.holds.Add(1)
	r.owns = append(r.owns, r.of.State().Owns())
	return func() { r.owns = append(r.owns, r.of.State().Owns()) }, errors.New("the sink does not answer")
}

// The owner sends no rows from before it gives the shard up until it has: also where its sinks don't say so.
func TestRowsStandStillOverAFlip(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	if _, err := w.shards["a"].Flip(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	if got := w.rows["a"].owns; len(got) < 2 || !slices.Equal(got[len(got)-2:], []bool{true, false}) {
		t.Errorf("rows stood still from when the region owned the shard: %v", got)
	}
}

func TestAFlipWaitsForARegionThatIsCatchingUp(t *testing.T) {
	set := slow()
	set.Lag = 2
	w := startThree(t, set, time.Hour)
	w.serves("a")
	var written uint64
	writeWithout := func(region crdt.RegionID, writes int) {
		w.hold(region)
		for range writes {
			written++
			if got := <-w.write1("a", putOf("k", written), true); got.err != nil {
				t.Fatal(got.err)
			}
		}
	}
	writeWithout("c", 1) // so b has been heard
	w.release("c")
	writeWithout("b", 5)
	flipped := make(chan error, 1)
	go func() {
		_, err := w.shards["a"].Flip(t.Context(), "b")
		flipped <- err
	}()
	awaitThat(t, "a third try", func() bool { return w.rows["a"].holds.Load() > 2 || len(flipped) > 0 })
	w.release("b")
	if err := <-flipped; err != nil {
		t.Error(err)
	}
}
