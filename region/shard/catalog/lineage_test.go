package catalog

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestASwitchGivesAwayTheWindowsAfterItsBoundary(t *testing.T) {
	a, b := GenerationOf(1, 1), GenerationOf(1, 2)
	plain := Timeline{{crdt.MinTime, a}}
	next := plain.Switched(60, b)
	if next.At(60) != a || next.At(61) != b || next.At(crdt.MinTime) != a || next.At(crdt.MaxTime) != b {
		t.Errorf("after a switch at 60: %v", next)
	}
	if undone := next.Switched(60, a); !slices.Equal(undone, plain) {
		t.Errorf("after its undo: %v", undone)
	}
	if all := next.Switched(crdt.MinTime, b); !slices.Equal(all, Timeline{{crdt.MinTime, b}}) {
		t.Errorf("after a correction of all windows: %v", all)
	}
	for _, c := range []struct {
		from, to Timeline
		after    int64
		changed  bool
	}{
		{plain, next, 60, true}, {next, plain, 60, true}, {next, next.Switched(30, b), 30, true}, {next, next.Switched(90, a), 90, true},
		{next, next, crdt.MaxTime, false}, {next, next.without(a), crdt.MaxTime, false},
	} {
		if after, changed := c.from.FirstChange(c.to); after != c.after || changed != c.changed {
			t.Errorf("from %v to %v: the first change is after %d, %v", c.from, c.to, after, changed)
		}
	}
}

// enterAll returns a catalog with the entries of commands, each of which has come back from its bytes.
func enterAll(t *testing.T, r *Catalog, commands ...Command) *Catalog {
	t.Helper()
	r = r.Clone()
	for _, c := range commands {
		e, err := c.Entry(r, Deployment{})
		if err != nil {
			t.Fatalf("%T: %v", c, err)
		}
		stored, err := DecodeEntry(e.AppendTo(nil))
		if err != nil || !reflect.DeepEqual(stored.Lineage, e.Lineage) {
			t.Fatalf("%+v came back as %+v, %v", e.Lineage, stored.Lineage, err)
		}
		r.Enter(stored)
	}
	return r
}

// replayed returns a catalog in which the job fares has a second generation, and the job's Lineage.
func replayed(t *testing.T) (*Catalog, Lineage) {
	t.Helper()
	r := enterAll(t, New(), &JobApply{Epoch: 1, Name: "fares", File: []byte("old")})
	l, _ := r.Lineage("fares")
	l.Generations = append(l.Generations, Generation{Number: 2, Name: "fares-v2", Rate: Unlimited})
	r = enterAll(t, r, &JobBegin{JobApplyTagged{JobApply{Epoch: 1, Name: "fares-v2", File: []byte("new")}, Tag{1}}, l})
	l, _ = r.Lineage("fares")
	return r, l
}

func TestAJobKeepsItsNameWhenItsFirstGenerationIsDeleted(t *testing.T) {
	r, l := replayed(t)
	first, second := l.Generations[0].ID, l.Generations[1].ID
	for name, want := range map[string]crdt.GenerationID{"fares-v1": first, "fares-v2": second} {
		if _, only, ok := r.Resolve(name); !ok || only.ID != want {
			t.Errorf("%s means %+v", name, only)
		}
	}
	if _, err := (&SetLineage{1, l.Without(first)}).Entry(r, Deployment{}); err == nil {
		t.Error("the generation that serves was deleted")
	}
	l.Timeline = l.Timeline.Switched(60, second)
	r = enterAll(t, r, &SetLineage{1, l.Without(first)}, &JobApply{Epoch: 1, Name: "fares", File: []byte("newer")})
	if e, _ := r.Serving("fares"); e.Generation != second || string(e.File) != "newer" || !r.Gone(first, "fares") || r.Live() != 1 {
		t.Errorf("fares is served by %+v, among %d generations", e, r.Live())
	}
	if _, _, ok := r.Resolve("fares-v1"); ok {
		t.Error("the deleted generation still has a name")
	}
}

func TestDeletingAJobDeletesAllItsGenerations(t *testing.T) {
	r, _ := replayed(t)
	r = enterAll(t, r, &JobDelete{Epoch: 1, Name: "fares"})
	told := &TellLineages{}
	if told.Fill(r, r.ChangedAt(JobSet)); r.Live() != 0 || !told.Empty() || told.At != GenerationOf(r.Last()) {
		t.Errorf("%d generations are left, and shards are told %+v", r.Live(), told)
	}
}

func TestAnEditOfAnEarlierLineageIsRefused(t *testing.T) {
	r, l := replayed(t)
	r = enterAll(t, r, &SetLineage{1, l})
	if _, err := (&SetLineage{1, l}).Entry(r, Deployment{}); !errors.Is(err, ErrEdited) {
		t.Errorf("the second edit: %v", err)
	}
}

// A fold's table names its job, and is removed when its generation is gone.
func TestAReplayIsNotGoneUnderTheNameOfItsJob(t *testing.T) {
	r, l := replayed(t)
	second := l.Generations[1].ID
	if r.Gone(second, "fares") || !enterAll(t, r, &SetLineage{1, l.Without(second)}).Gone(second, "fares") {
		t.Error("the replay is gone while it lives, or not when it is deleted")
	}
}
