package catalog

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
)

// rescaling returns a catalog in which the job "a" goes from 2 shards to 4, and its Lineage.
func rescaling(t *testing.T) (*Catalog, Lineage) {
	r := New()
	from := placed(t, r, askingFor("a", 2))
	l, _ := r.Lineage("a")
	r.verdicts = map[crdt.GenerationID][]Verdict{l.At: {{Generation: l.At, Offset: 7, Finding: Passed}}}
	l.Generations = append(l.Generations, Generation{Number: 2, Name: "a-v2", Rate: Unlimited})
	l.Rescale = &Rescale{From: l.At, FromShards: from, Phase: Copying}
	begin := &JobBegin{JobApplyTagged{JobApply: *askingFor("a-v2", 4)}, l}
	if _, err := begin.Entry(r, Deployment{Shards: deployedShards}); err == nil {
		t.Error("a rescale begins with another file than the job has")
	}
	begin.File = askingFor("a", 2).File
	placed(t, r, begin)
	l, _ = r.Lineage("a")
	return r, l
}

func TestARescaleSkipsTheSameRecords(t *testing.T) {
	r, l := rescaling(t)
	if got := r.Passed(l.Rescale.To, crdt.Source{}); !slices.Equal(got, []int64{7}) {
		t.Errorf("the new generation skips %v", got)
	}
}

func TestAllRescalesOfAJobHaveOneOriginal(t *testing.T) {
	r, l := rescaling(t)
	first, second := l.Rescale.From, l.Rescale.To
	placed(t, r, &SetLineage{Lineage: l.Rescaled(1).Without(first)})
	l, _ = r.Lineage("a")
	l.Generations = append(l.Generations, Generation{Number: 3, Name: "a-v3", Rate: Unlimited})
	l.Rescale = &Rescale{From: second, FromShards: l.Rescale.ToShards, Phase: Copying}
	begin := &JobBegin{JobApplyTagged{JobApply: *askingFor("a-v3", 8)}, l}
	begin.File = askingFor("a", 2).File
	placed(t, r, begin)
	l, _ = r.Lineage("a")
	for _, id := range []crdt.GenerationID{first, second, l.Rescale.To} {
		if e, rescaled := r.Original(id); e.Generation != first || rescaled != (id != first) {
			t.Errorf("that of %v is %v, rescaled %v", id, e.Generation, rescaled)
		}
	}
}

func TestNothingButACancellationChangesAJobThatIsRescaling(t *testing.T) {
	r, l := rescaling(t)
	held, third := l.Clone(), l.Clone()
	held.Hold = &Hold{To: l.Rescale.To}
	third.Generations = append(third.Generations, Generation{Number: 3, Name: "a-v3"})
	for _, c := range []Command{askingFor("a", 3), &SetLineage{Lineage: held}, &JobBegin{JobApplyTagged{JobApply: *askingFor("a-v3", 0)}, third}} {
		if _, err := c.Entry(r, Deployment{Shards: deployedShards}); !strings.Contains(fmt.Sprint(err), "--cancel") {
			t.Errorf("%T gives %v", c, err)
		}
	}
	if next := l.Without(l.Rescale.To); next.Rescale.Phase != Cancelled || next.check() != nil || l.Rescale.Phase != Copying {
		t.Errorf("a cancellation gives %+v", next.Rescale)
	}
}

func TestTheNewGenerationTakesTheOldOnesWindowsAndRate(t *testing.T) {
	_, l := rescaling(t)
	l = l.Clone()
	l.Timeline, l.Generations[0].Rate = Timeline{{After: crdt.MinTime}, {1000, l.Rescale.From}}, 50
	done := l.Rescaled(1).Without(l.Rescale.From)
	if !slices.Equal(done.Timeline, Timeline{{After: crdt.MinTime}, {1000, l.Rescale.To}}) || done.Serving().Rate != 50 || done.Rescale.Phase != Done {
		t.Errorf("it ends as %+v", done)
	}
}

func TestAShardsParentHasAllItsKeys(t *testing.T) {
	for _, to := range []keyspace.ShardRange{{First: 1, Count: 6}, {First: 9, Count: 9}, keyspace.AllShards(30)} {
		r := Rescale{FromShards: keyspace.ShardRange{First: 4, Count: 3}, ToShards: to}
		for n := range 1000 {
			if key := fmt.Append(nil, n); r.Parent(to.Of(key)) != r.FromShards.Of(key) {
				t.Fatalf("on %v, key %s comes from the wrong shard", to, key)
			}
		}
	}
}

func FuzzLineageWithARescale(f *testing.F) {
	l := PlainLineage("a", GenerationOf(1, 1))
	l.EpochLift, l.Rescale = 9, &Rescale{
		From: l.At, To: GenerationOf(1, 2), FromShards: keyspace.ShardRange{First: 1, Count: 2}, ToShards: keyspace.AllShards(8),
		Phase: Aligning, Attempt: 1, EpochStep: 2, Forced: true, Unswitched: true, Removed: []crdt.RegionID{"west"},
		Stop:   Stop{Offsets{{crdt.Source{Region: "east", Topic: "t"}, 5}}, []StopTimes{{"", 1, 2, 3}, {"east", 4, 5, 6}}},
		Reason: "a", WaitsFor: "b", Failure: "c", BeganAt: 1, PausedAt: 2, EndedAt: 3,
	}
	decode := func(b []byte) (Lineage, error) {
		r := Reader{wire.Reader{B: b}}
		return r.Lineage(), r.Done()
	}
	if got, err := decode(l.AppendTo(nil)); err != nil || got.EpochLift != 9 || !reflect.DeepEqual(got.Rescale, l.Rescale) {
		f.Fatalf("it is decoded as %+v, %v", got.Rescale, err)
	}
	f.Add(l.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if first, err := decode(b); err == nil {
			if again, err := decode(first.AppendTo(nil)); err != nil || !reflect.DeepEqual(first, again) {
				t.Errorf("%+v becomes %+v, %v", first, again, err)
			}
		}
	})
}
