package switching

import (
	"testing"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

// The job has switched after the window that ends at 30 s, and keeps 100 s.
func TestAReplacedGenerationIsKeptThenPausedThenDeleted(t *testing.T) {
	const kept = now + keep
	for name, c := range map[string]struct {
		now, time int64
		paused    bool
		adjust    func(old, serving *Generation)
		want      string
	}{
		"it runs while it is kept":       {kept - 1, 500 * second, false, nil, ""},
		"it runs until it is final":      {kept, 45 * second, false, func(old, _ *Generation) { old.Final = 30*second - 1 }, ""},
		"then it is paused":              {kept, 45 * second, false, nil, "paused"},
		"or once its windows expire":     {kept, 130 * second, false, func(old, _ *Generation) { old.Final = 0 }, "paused"},
		"but not while it is behind":     {kept, 130 * second, false, func(old, _ *Generation) { old.Final, old.Sent = 0, 20*second }, ""},
		"it stays within retention":      {kept, 130*second - 1, true, func(_, serving *Generation) { serving.Horizon = 30 * second }, ""},
		"it stays while rows are unsent": {kept, 130 * second, true, func(old, _ *Generation) { old.Sent = 20 * second }, ""},
		"it stays while nobody sends":    {kept, 130 * second, true, func(old, _ *Generation) { old.Senders = []uint32{1} }, ""},
		"it stays for retractions": {kept, 130 * second, true,
			func(old, serving *Generation) { old.Shown, serving.Sent = 60*second, 50*second }, ""},
		"then it is deleted": {kept, 130 * second, true, func(old, _ *Generation) { old.Shown = 60 * second }, "deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			v := replayed(t, tens, tens, 35*second)
			if _, due := KeptUntil(v.Lineage); due {
				t.Error("a replay is due to be retired")
			}
			l := v.mustDecide(t, v2, catalog.NextWindow).Lineage
			if c.paused {
				l.Generations[0].Rate = 0
			}
			if v = v.under(l).at(c.time); c.adjust != nil {
				c.adjust(&v.Generations[0], &v.Generations[1])
			}
			next, _, did := v.Retire(c.now)
			old, live := next.Generation(v1)
			if did != c.want || live == (did == "deleted") || live && (old.Rate == 0) != (c.paused || did == "paused") {
				t.Errorf("it is %q: %+v", did, next)
			}
		})
	}
}

// The second generation corrects the first one's windows, and a third then takes the later ones.
func TestAGenerationStaysUntilAnEarlierSuccessorHasRetractedItsRows(t *testing.T) {
	v, v3 := replayed(t, tens, tens, 35*second), catalog.GenerationOf(1, 3)
	l := v.mustDecide(t, v2, 10*second).Lineage
	l.Generations = append(l.Generations, catalog.Generation{ID: v3, Number: 3, Name: "j-v3"})
	l.Timeline, l.Generations[0].Rate = l.Timeline.Switched(40*second, v3), 0
	v.Generations = append(v.Generations, v.Generations[1])
	v = v.under(l).at(130 * second)
	v.Generations[0].Shown = 30 * second
	for sent, want := range map[int64]string{20 * second: "", 30 * second: "deleted"} {
		v.Generations[1].Sent = sent
		if _, _, did := v.Retire(now + keep); did != want {
			t.Errorf("with the correction sent up to %d, the first generation is %q", sent, did)
		}
	}
}
