package shard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestEachHideChangesRowsOnlyByTheStretchThatItCovers(t *testing.T) {
	const old = ExpireSlots + 100
	w, keys := totalled(t, "unique: id, aggregates: {n: count()}", "ttl: 12s")
	expect := func(when string, n int) {
		t.Helper()
		if got := w.totalRows(w.open()); len(got) != 1 || !strings.Contains(got[0], fmt.Sprintf("[%d]", n)) {
			t.Errorf("%s: %q, want %d", when, got, n)
		}
	}
	for id := range old {
		w.visit("a", keys[0], id, 1)
	}
	w.visit("a", keys[0], 2_000_000, 1)
	w.flush()
	expect("at first", old+1)

	w.apply(&Hide{w.id, 999})
	expect("after one stretch", old+1-ExpireSlots)
	stored, err := load(w.open().cfg, w.open().view)
	w.must(err)
	if got, want := stored.Generation(w.id).hidden, w.m.State().Generation(w.id).hidden; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the store has %v, want %v", got, want)
	}
	w.apply(&Hide{w.id, 5999}) // the walk keeps its own time
	expect("after the walk", 1)
	w.visit("b", keys[0], old, 1)
	w.flush()
	expect("with an old event from another region", 1)

	slots := 0
	for _, origin := range []crdt.RegionID{"a", "b"} {
		w.must(w.open().Slots(w.m.State().Generation(w.id), origin, crdt.MinTime, crdt.MaxTime, func(crdt.Slot, []byte) bool {
			slots++
			return true
		}))
	}
	if slots != old+2 {
		t.Errorf("%d slots are stored, want %d", slots, old+2)
	}
}
