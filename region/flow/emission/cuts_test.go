package emission

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	cuts "github.com/watershed-db/watershed/region/shard/cut"
)

// steppedScript has a consistent job in region a, whose rows are the keys with an odd number of records. The test is its stepper.
// A step merges the records of a with one command, and those of b with the next.
type steppedScript struct{ simScript }

func newSteppedScript(t *testing.T) steppedScript {
	j := simJob{windows: []string{"{global: true, every: 1s}"}, having: "n % 2 == 1", consistent: true, sink: ", form: upsert"}
	w := newSimWorld(t, j, takeovers, upserts, 1)
	return steppedScript{simScript{w, w.regions[0], w.regions[1], w.versions[0], w.versions[1]}}
}

// arrive gives a generation a record of an origin.
func (s steppedScript) arrive(v *simVersion, origin crdt.RegionID, key string) {
	from := source(origin)
	at, _ := s.a.State().Generation(v.id).Point(from)
	delta := (&machine{j: v.job}).delta(origin, key, 10)
	stamp := record.StampOf(&from, at.Offset, 10)
	delta.Slot = stamp.On(delta.Slot, nil)
	s.a.must(&shard.Advance{Advance: crdt.Advance{Generation: v.id, Origin: origin, Deltas: []crdt.Delta{delta},
		Ranges: []crdt.Range{{Source: from, From: at.Mark(), To: at.After(at.Offset, crdt.Hash{}, 10, crdt.Counted)}}}})
}

// beginStep proposes the first command of a step to all records that have arrived.
func (s steppedScript) beginStep(v *simVersion) {
	g := s.a.State().Generation(v.id)
	all := cuts.Cut{Times: cuts.Times{{Origin: "a", At: 10}, {Origin: "b", At: 10}}}
	for _, origin := range []crdt.RegionID{"a", "b"} {
		all.Offsets = append(all.Offsets, catalog.LogOffset{Log: source(origin), Offset: int64(s.a.read(v, origin))})
	}
	s.a.try(&shard.Step{Generation: v.id, Cut: all, Follows: s.a.State().Standing(s.a.Config(), g).Follows})
}

func (s steppedScript) step(v *simVersion) {
	for s.beginStep(v); s.a.State().Generation(v.id).ShownCut() == 0; {
		s.beginStep(v)
	}
}

// watchedReplica calls a function whenever a runner looks for a change.
type watchedReplica struct {
	Replica
	looks func()
}

func (w watchedReplica) Changed() <-chan struct{} {
	defer w.looks()
	return w.Replica.Changed()
}

// diff runs the sink diff that has begun. The job takes its next step only if that waits for one, and when a condition holds, or else after it.
func (s steppedScript) diff(v *simVersion, when func() bool) {
	s.t.Helper()
	s.a.e.c.Replica = watchedReplica{s.a.machine, func() {
		if when() {
			s.step(v)
		}
	}}
	if !s.a.sinkDiff() {
		s.t.Fatal("no pass has begun")
	}
	s.a.e.c.Replica = s.a.machine
}

// wantOnlyRows checks that the repair ends, and that the sink has got no retraction.
func (s steppedScript) wantOnlyRows(v *simVersion, rows int) {
	s.t.Helper()
	s.drain(s.a, nil)
	s.step(v)
	s.drain(s.a, nil)
	owed := s.a.State().Generation(v.id).For(s.outlet).Outbox.PendingRepair.Owed()
	if owed || len(compacted(s.sent())) != rows || slices.ContainsFunc(s.sent(), func(x simSent) bool { return x.retracted }) {
		s.t.Errorf("the sink gets %v, want %d rows and no retraction; a repair is owed: %v", s.sent(), rows, owed)
	}
}

// replace has both generations show one row, and corrects the sink with the second.
func (s steppedScript) replace() {
	for _, v := range []*simVersion{s.v1, s.v2} {
		s.arrive(v, "a", "first")
		s.step(v)
	}
	s.drain(s.a, nil)
	s.correct(s.a, s.v2)
	s.step(s.v1)
	s.step(s.v2)
	s.work(s.a)
}

func TestARepairRetractsNoRowThatExistsOnlyDuringAStep(t *testing.T) {
	t.Parallel()
	s := newSteppedScript(t)
	s.arrive(s.v1, "a", "first")
	s.step(s.v1)
	s.drain(s.a, nil)
	s.a.request(s.v1)
	s.work(s.a)
	s.arrive(s.v1, "a", "even")
	s.arrive(s.v1, "b", "even")
	s.beginStep(s.v1)
	s.diff(s.v1, func() bool { return true })
	s.step(s.v1)
	s.wantOnlyRows(s.v1, 1)
}

func TestACorrectionRetractsNoRowThatASiblingHasOnlyDuringAStep(t *testing.T) {
	t.Parallel()
	s := newSteppedScript(t)
	s.replace()
	for _, v := range []*simVersion{s.v1, s.v2} {
		s.arrive(v, "a", "even")
		s.arrive(v, "b", "even")
	}
	s.beginStep(s.v1)
	s.diff(s.v2, func() bool { return true })
	s.wantOnlyRows(s.v2, 1)
}

func TestACorrectionRetractsNoRowThatASiblingHasShownSooner(t *testing.T) {
	t.Parallel()
	s := newSteppedScript(t)
	s.replace()
	s.arrive(s.v1, "a", "second")
	s.arrive(s.v2, "a", "second")
	s.step(s.v1)
	s.diff(s.v2, func() bool { return s.a.runners[s.v2.id].pass.tally[repair.Extra] > 0 })
	s.wantOnlyRows(s.v2, 2)
}
