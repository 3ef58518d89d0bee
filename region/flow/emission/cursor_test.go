package emission

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestACursorParsesFromItsTextAndANewerVersionIsRefused(t *testing.T) {
	for _, c := range []cursor{{}, {Epoch: 1<<40 + 3, Member: 3, N: 5, Index: 1 << 50}, {N: 1, Bounded: true, End: -20, Key: hashKey([]byte("k"))},
		{N: 2, SinkAhead: true}, {Tells: true, Unaccounted: 7, Lineage: [16]byte{1, 15: 9}, Extent: "x", Cut: "1f,a 2 -3 -4"}} {
		got, err := parseCursor(c.String())
		if err != nil || got != c {
			t.Errorf("%q is read as %+v, %v", c, got, err)
		}
	}
	if _, err := parseCursor("2 1 1 1 1 x"); !errors.Is(err, ErrCursorVersion) {
		t.Errorf("a newer version: %v", err)
	}
}

// A cursor that is SinkAhead means the same but for that to builds that do not know of it: they parse the index as a number.
func TestOlderBuildsReadACursorWhoseSinkIsAhead(t *testing.T) {
	if s := (cursor{Epoch: 65537, Member: 1, N: 4, Index: 99, SinkAhead: true}).String(); s != "1 65537 1 4 099" {
		t.Error(s)
	}
}

func FuzzParseCursor(f *testing.F) {
	f.Add("1 65537 1 4 99")
	f.Add("1 65537 1 4 099")
	f.Add("1 65537 1 4 99 @ 1000 0 7 # 40000000000100010000000000000009")
	f.Add("1 65537 1 4 99 -5 0011223344556677")
	f.Fuzz(func(t *testing.T, s string) {
		if c, err := parseCursor(s); err == nil {
			if again, err := parseCursor(c.String()); err != nil || again != c {
				t.Errorf("%q is %+v, then %+v, %v", s, c, again, err)
			}
		}
	})
}

// What a leader does with what it finds in the sink, by the state of its outbox.
func TestALeaderResumesOrStopsByTheSinksCursorAndItsOutbox(t *testing.T) {
	m := newMachine(t)
	st := m.State()
	epoch, mine := uint64(st.Epoch()), st.Ownership().Incarnation
	of := func(e uint64, n uint64) string {
		return cursor{Epoch: e, Member: mine, N: n, Index: n - 2}.String()
	}
	later := cursor{Epoch: epoch, Member: mine, N: 4, Index: st.Index + 1}.String()
	other := cursor{Epoch: epoch, Member: mine + 1, N: 4, Index: 9}.String()
	for name, c := range map[string]struct {
		found []string
		open  bool // batch 4 is; else it is closed
		n     uint64
		begin bool
		err   error
	}{
		"nothing yet":                     {nil, false, 4, true, nil},
		"lost while a batch is open":      {nil, true, 3, true, nil},
		"set back by an operator":         {[]string{""}, true, 3, true, nil},
		"the open batch is not there":     {[]string{of(epoch, 3)}, true, 3, false, nil},
		"the open batch is there":         {[]string{of(epoch, 4)}, true, 4, false, nil},
		"it is there under an old epoch":  {[]string{of(epoch-1<<16, 4)}, true, 4, false, nil},
		"an old epoch":                    {[]string{of(epoch-1<<16, 4)}, false, 4, true, nil},
		"a newer epoch":                   {[]string{of(epoch+1<<16, 4)}, true, 0, false, ErrNewerEpoch},
		"a state that is behind":          {[]string{of(epoch, 5)}, true, 3, true, nil},
		"a state that is behind still":    {[]string{strings.Replace(of(epoch, 3), " 3 ", " 3 0", 1)}, true, 3, false, nil},
		"a state that is behind the view": {[]string{later}, true, 3, true, nil},
		"numbers of a former region":      {[]string{other}, true, 3, true, nil},
		"two topics":                      {[]string{of(epoch, 3), of(epoch, 4)}, true, 4, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			g := *st.Generation(m.id).For(sinks.KafkaKind)
			g.Outbox.Last = 4
			if c.open {
				g.Outbox.Open = &outbox.OpenPlan{}
			}
			got, begin, err := resumePoint(st, &g, c.found)
			if !errors.Is(err, c.err) || (err != nil) != (c.err != nil) {
				t.Fatalf("error %v, want %v", err, c.err)
			}
			if (err == nil || c.begin) && (got.N != c.n || begin != c.begin) {
				t.Errorf("it goes on from %+v, begins: %v", got, begin)
			}
			if got.SinkAhead != strings.HasPrefix(name, "a state that is behind") {
				t.Errorf("it goes on from %+v", got)
			}
		})
	}
}
