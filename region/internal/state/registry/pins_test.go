package registry

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// A build that has not got the built-ins that a job pins does not read the job's entry.
func TestAnOlderBuildCannotReadAJobEntryWithNewerPins(t *testing.T) {
	entry := func(pins []job.Pinned) Entry {
		return Entry{Epoch: 1 << 17, Position: 1, Op: JobAdded, Name: "count", Pinned: pins}
	}
	// The released build reads an entry's kind behind its epoch and position, and knows those up to LogSealed.
	kind := func(e Entry) EntryOp {
		r := Reader{}
		r.B = e.AppendTo(nil)
		r.Uvarint()
		r.Uvarint()
		return EntryOp(r.Byte())
	}
	second, third := entry(job.BuiltinsAt(2)), entry(job.BuiltinsAt(3))
	if old := entry(job.BuiltinsAt(1)); kind(old) != JobAdded || kind(second) <= LogSealed {
		t.Errorf("kinds %d and %d", kind(old), kind(second))
	}
	// A build of format 2 takes pinsNewer and tagged off the kind, and knows what is left up to LogSealed.
	if k := kind(third) &^ (pinsNewer | tagged); k <= LogSealed {
		t.Errorf("a build of format 2 takes an entry with pins of format 3 for one of kind %d", k)
	}
	fourth := entry(job.BuiltinsAt(4))
	if k := kind(fourth) &^ (pinsNewer | pinsThird | tagged); k <= LogSealed {
		t.Errorf("a build of format 3 takes an entry with pins of format 4 for one of kind %d", k)
	}
	for _, e := range []Entry{second, third, fourth} {
		if back, err := DecodeEntry(e.AppendTo(nil)); err != nil || !slices.Equal(back.Pinned, e.Pinned) || back.Op != JobAdded {
			t.Errorf("%+v, %v", back, err)
		}
	}
}

// From format 6 on an entry has its format in a field. No older build takes the byte before it for an op.
func TestAnEntryOfALaterFormatSaysWhich(t *testing.T) {
	e := Entry{Epoch: 1, Position: 1, Op: JobUpdated, Name: "count", Tag: Tag{1}, Pinned: []job.Pinned{{Name: "unheard-of", Version: 1}}}
	b := e.AppendTo(nil)
	if op := b[2] &^ (pinsNewer | pinsThird | pinsFourth | tagged); op != 0 {
		t.Errorf("an older build reads the op %d", op)
	}
	if back, err := DecodeEntry(b); err != nil || back.Op != e.Op || back.Tag != e.Tag || !slices.Equal(back.Pinned, e.Pinned) {
		t.Errorf("it comes back as %+v, %v", back, err)
	}
	b[3]-- // a format in which a later build has that pin
	if _, err := DecodeEntry(b); err == nil {
		t.Error("an entry with a pin that this build lacks is read")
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
