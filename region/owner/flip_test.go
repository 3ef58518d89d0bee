package owner

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/shard"
)

// rows notes whether its region owns the shard when rows have to stand still, and when they may continue.
type rows struct {
	of   *shard.Machine
	owns []bool
}

func (r *rows) Hold(context.Context) (release func(), err error) {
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
