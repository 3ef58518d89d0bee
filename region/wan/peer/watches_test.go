package peer

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

func TestAWatchIsSentAtOnceAndThenEveryTwoSeconds(t *testing.T) {
	w, began := newWatches(), time.Unix(1000, 0)
	for _, c := range []struct {
		id    byte
		after time.Duration
		want  int
	}{{1, 0, 1}, {1, time.Second, 0}, {2, time.Second, 1}, {1, watchEvery, 1}, {2, watchEvery, 0}} {
		w.note(crdt.GenerationID{c.id}, began.Add(c.after))
		if got := len(w.take()); got != c.want {
			t.Errorf("%+v: %d are sent", c, got)
		}
	}
	for i := range 100 { // no stream takes them
		w.note(crdt.GenerationID{byte(i), 1}, began.Add(time.Duration(2+i)*watchEvery))
	}
	if len(w.noted) != 1 || len(w.unsent) != 1 {
		t.Errorf("it keeps %d, and %d unsent", len(w.noted), len(w.unsent))
	}
}
