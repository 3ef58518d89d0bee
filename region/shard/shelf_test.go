package shard

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAShelvedGenerationKeepsItsStateUntilItIsDropped(t *testing.T) {
	fs, id, source := vfs.NewMem(), catalog.GenerationOf(1, 1), sourceOf("a", 0)
	m := openMachine(t, twoRegions(), fs)
	defer func() { closeMachine(t, m) }()
	do := func(c Command, want Code) {
		t.Helper()
		if res := m.Apply(m.AppliedIndex()+1, Encode(c)).(Result); res.Code != want {
			t.Fatalf("%T: %v %s, want %v", c, res.Code, res.Reason, want)
		}
	}
	tell := func(position uint64, shelved ...crdt.GenerationID) Command {
		return &catalog.TellLineages{At: catalog.GenerationOf(1, position), Shelved: shelved}
	}
	shown := func(m *Machine) string {
		s, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		state, _, _ := strings.Cut(dump(t, s), "  outbox")
		return state
	}
	file := jobFile("{tumbling: 10ms}", withSink)
	add := &AddGeneration{ID: id, Name: "count", File: file}
	advance := func(from int64) Command {
		c := &Advance{crdt.Advance{Generation: id, Origin: "a",
			Ranges: []crdt.Range{{Source: source, From: pointOf(source, "", from, 20).Mark(), To: pointOf(source, "", from+1, 20)}}}}
		c.Deltas = []crdt.Delta{{Slot: crdt.Slot{Time: 10, Key: keyOf("kept")}, Cell: cellOf(t, mustJob(t, file).Last(), 5)}}
		return c
	}
	do(add, Applied)
	do(&AddSources{id, "a", []crdt.SourcePoint{{Source: source, Point: pointOf(source, "", 0, 20)}}}, Applied)
	do(advance(0), Applied)
	before := shown(m)

	do(tell(2, id), Applied)
	closeMachine(t, m)
	m = openMachine(t, twoRegions(), fs)
	do(add, Duplicate)
	do(advance(1), Unknown)
	if st := m.State(); len(st.Generations()) > 0 || len(st.Shelved()) != 1 {
		t.Fatalf("%d generations are live, and %d shelved", len(st.Generations()), len(st.Shelved()))
	}
	parts, err := splitInto(t, m, fs, "shelved", 2)
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range parts {
		if len(part.Generations()) > 0 || len(part.Shelved()) != 1 {
			t.Errorf("part %d has %d live generations, and %d shelved ones", i, len(part.Generations()), len(part.Shelved()))
		}
	}

	do(tell(3), Applied)
	if after := shown(m); after != before || !strings.Contains(after, "kept") {
		t.Errorf("it has come back as\n%s, not as\n%s", after, before)
	}
	do(advance(1), Applied)

	do(tell(4, id), Applied)
	do(&DropGeneration{id}, Applied)
	do(tell(5), Applied)
	do(add, Applied)
	if after := shown(m); strings.Contains(after, "kept") || len(m.State().Shelved()) > 0 {
		t.Errorf("after it was dropped, the shard has\n%s", after)
	}
}
