package shard

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAStoredJobFollowsTodaysRulesFromTheRaise(t *testing.T) {
	fs := vfs.NewMem()
	m := openMachine(t, unfounded(), fs)
	file, id, s := jobFile("{tumbling: 10ms}"), catalog.GenerationOf(1, 1), sourceOf("a", 0)
	send := func(c Command, want Code) {
		t.Helper()
		if res := m.Apply(m.State().Index+1, Encode(c)).(Result); res.Code != want {
			t.Fatalf("%T: %+v; want %v", c, res, want)
		}
	}
	caps := func() bool { return m.State().Generation(id).Plan.Sources()[0].CapsWatermark }
	send(&Raise{format.Previous}, Applied)
	send(&AddGeneration{ID: id, Name: "count", File: file}, Applied)
	send(&AddSources{id, "a", []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}}, Applied)
	j := m.State().Generation(id).Plan
	send(step(t, j, 0, "k"), Applied)

	// A worker that has begun at offset 0 counts the first record otherwise.
	again, next := step(t, j, 0, "k"), step(t, j, 1, "k")
	again.Ranges[0].To.Cutover, again.Ranges[0].To.Counts = crdt.Cutover{Format: format.Newest}, crdt.Counts{crdt.Late: 1}
	next.Ranges[0].To.Cutover = crdt.Cutover{Format: format.Newest, Offset: 1}
	stamped := *next
	stamped.Arrived = 1
	if got, want := ForPeers(Encode(&stamped)), Encode(next); !bytes.Equal(got, want) {
		t.Errorf("other regions get %x, want %x", got, want)
	}
	send(next, Malformed)
	if caps() {
		t.Error("the job follows today's rules beside nodes of the previous release")
	}
	send(&Raise{format.Newest}, Applied)
	send(again, Duplicate)
	again.Ranges[0].To.Chain[0]++
	send(again, Mismatch)
	send(next, Applied)
	raised := caps()
	closeMachine(t, m)
	m = openMachine(t, twoRegions(), fs)
	defer closeMachine(t, m)
	if !raised || !caps() {
		t.Errorf("the job follows today's rules after the raise: %t; after a restart: %t", raised, caps())
	}
}
