package emission

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestAnOlderStateWaitsForEachOriginsPartOfTheSinksCut(t *testing.T) {
	ahead, old := newSteppedScript(t), newSteppedScript(t)
	ahead.arrive(ahead.versions[0], "b", "k")
	ahead.step(ahead.versions[0])
	written, err := parseCursor(cursor{Tells: true, Cut: describeCut(ahead.a.State().Generation(ahead.versions[0].id))}.String())
	if err != nil {
		t.Fatal(err)
	}

	v := old.versions[0]
	check := func(away ...crdt.RegionID) error {
		r := &runner{e: &Emission{c: Config{Replica: old.a, Away: func() []crdt.RegionID { return away }}}}
		return r.checkCut(old.a.State(), old.a.State().Generation(v.id), written.Cut)
	}
	old.arrive(v, "a", "k")
	old.arrive(v, "a", "k")
	old.step(v)
	if err := check(); !errors.Is(err, errReplaying) {
		t.Errorf("with more records of its own: %v", err)
	}
	if err := check("b"); err != nil {
		t.Errorf("after the region is declared away: %v", err)
	}
	old.arrive(v, "b", "k")
	if err := check(); !errors.Is(err, errReplaying) {
		t.Errorf("while the record waits for a cut: %v", err)
	}
	old.step(v)
	if err := check(); err != nil {
		t.Errorf("with all records: %v", err)
	}
}
