package catalog

import (
	"errors"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
)

// Nodes of the previous release refuse an entry that names another format than the one of its pins.
func TestAnEntryNamesTheFormatOfItsPins(t *testing.T) {
	for _, want := range []uint32{1, 2, 3, 4, 5, 7, 8, 9, 10, 12, 13, 14, 16, 17, 18, 19, 20} {
		e := Entry{Epoch: 1 << 17, Position: 1, Op: JobAdded, Name: "count", Pinned: migratetest.PinsAt(want)}
		if want == 9 {
			e.Pinned = job.WithPin(e.Pinned, "start", true)
		}
		if back, err := DecodeEntry(e.AppendTo(nil)); err != nil || e.format() != want || !slices.Equal(back.Pinned, e.Pinned) || back.Op != JobAdded {
			t.Errorf("the pins of format %d are of format %d, and come back as %+v, %v", want, e.format(), back, err)
		}
	}
	if got := FormatOf([]job.Pinned{{Name: "shards.first", Version: 0}}); got != 18 {
		t.Errorf("a range of shards is of format %d", got)
	}
}

func TestAChangeInPlaceKeepsTheJobsPins(t *testing.T) {
	live := []job.Pinned{{Name: "expression", Version: 1}, {Name: plan.FixedEpochPin, Version: 1}, {Name: "time", Version: 1}}
	sink := job.Pinned{Name: "sink.postgres", Version: 1}
	if got := updated(live, live); !slices.Equal(got, live) {
		t.Errorf("the same pins give %v", got)
	}
	ofPreviousRelease := []job.Pinned{{Name: "expression", Version: 2}, sink, {Name: "table", Version: 2}}
	if got, want := updated(live, ofPreviousRelease), []job.Pinned{live[0], sink, live[2]}; !slices.Equal(got, want) {
		t.Errorf("the pins are %v, want %v", got, want)
	}
}

func TestAStoredMeaningIsOnlyComparedWithItself(t *testing.T) {
	file := func(source, rest string) []byte {
		return []byte("{name: a, window: {tumbling: 1m}, sources: [{topic: t, format: json, time: ts, aggregates: {n: count()}" + source + "}]" + rest + "}")
	}
	pins := migratetest.PinsAt(19)
	load := func(file []byte) *plan.Plan {
		p, err := job.Load("a", file, pins)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	other := load(file(", max_future: 1h", ""))
	r := New()
	r.Enter(Entry{Epoch: 1, Position: 1, Op: JobAdded, Generation: GenerationOf(1, 1), Name: "a", File: file("", ""), Meaning: other.Meaning(), Pinned: pins})
	for p, same := range map[*plan.Plan]bool{load(file("", "")): true, load(file("", ", emit: {sinks: [{kafka: {topic: out}}]}")): true, other: false} {
		_, err := (&JobApply{Epoch: 1, Name: "a", File: p.File, Meaning: r.MeaningOf(p), Pinned: job.PinsOf(p)}).Entry(r, Deployment{})
		if accepted := err == nil || errors.As(err, new(NoChange)); accepted != same {
			t.Errorf("%s: %v", p.File, err)
		}
	}
}

// An entry of a format above 5 has its format in a field. No older build takes the byte before it for an op.
func TestAnEntryOfALaterFormatSaysWhich(t *testing.T) {
	e := Entry{Epoch: 1, Position: 1, Op: JobUpdated, Name: "count", Tag: Tag{1}, Pinned: []job.Pinned{{Name: "delivery", Version: 1}}}
	b := e.AppendTo(nil)
	if op := b[2] &^ (pinsNewer | pinsThird | pinsFourth | tagged); op != 0 {
		t.Errorf("an older build reads the op %d", op)
	}
	if back, err := DecodeEntry(b); err != nil || back.Op != e.Op || back.Tag != e.Tag || !slices.Equal(back.Pinned, e.Pinned) {
		t.Errorf("it comes back as %+v, %v", back, err)
	}
	b[3]-- // another format than that of the pin
	if _, err := DecodeEntry(b); err == nil {
		t.Error("an entry of another format than its pins is read")
	}
}

func TestAJobLosesItsFixedEpochForGoodWithAFileThatLacksIt(t *testing.T) {
	fixed := []job.Pinned{{Name: plan.FixedEpochPin, Version: 1}}
	r := New()
	for i, c := range []struct {
		pins []job.Pinned
		want bool
	}{{fixed, true}, {fixed, true}, {nil, false}, {fixed, false}} {
		r = enterAll(t, r, &JobApply{Epoch: 1, Name: "j", File: []byte{byte(i)}, Pinned: c.pins})
		if e, _ := r.Job("j"); HasFixedEpoch(e.Pinned) != c.want {
			t.Errorf("after file %d the job pins %v", i, e.Pinned)
		}
	}
}
