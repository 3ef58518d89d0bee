package shard

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// What memory knows of the commands that others want is what the store does, and it says where it does not reach back.
func TestRecentPeerEntriesInMemoryMatchTheStore(t *testing.T) {
	fs := vfs.NewMem()
	m := openMachine(t, twoRegions(), fs)
	startJob(t, m)
	check := func(after uint64, want ...PeerEntry) {
		t.Helper()
		list, to, ok := m.LatestPeerEntries(after, 10)
		if !ok || to != m.AppliedIndex() || len(list) != len(want) {
			t.Fatalf("after %d: %v to %d %t, want %v", after, list, to, ok, want)
		}
		for i := range want {
			if list[i] != want[i] {
				t.Errorf("after %d: %v, want %v", after, list, want)
			}
		}
		s, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		stored, _, err := s.PeerEntriesAfter(after, 10)
		if err != nil || len(stored) != len(want) {
			t.Errorf("the store has %v (%v), want %v", stored, err, want)
		}
	}
	check(0, PeerEntry{Index: 2, Kind: PeerSources}, PeerEntry{Index: 3, Kind: PeerSources})
	check(2, PeerEntry{Index: 3, Kind: PeerSources})
	check(3)
	if list, to, ok := m.LatestPeerEntries(0, 1); !ok || to != 2 || len(list) != 1 {
		t.Errorf("at most one is %v to %d %t", list, to, ok)
	}
	closeMachine(t, m)
	m = openMachine(t, twoRegions(), fs)
	defer closeMachine(t, m)
	if _, _, ok := m.LatestPeerEntries(2, 10); ok {
		t.Error("a reopened machine claims to know what it never saw")
	}
	check(3)
}

func TestRecentPeerEntriesAreBounded(t *testing.T) {
	var o peerLog
	for i := range uint64(5 * recentPeerEntries) {
		o.put(PeerEntry{Index: i + 1, Kind: PeerAdvance})
	}
	if len(o.list) > 2*recentPeerEntries || o.from != o.list[0].Index-1 || o.last != 5*recentPeerEntries {
		t.Errorf("%d kept, from %d to %d", len(o.list), o.from, o.last)
	}
}

func TestStoredPeerEntriesSayWhenTheyDoNotReachBack(t *testing.T) {
	cfg := twoRegions()
	cfg.PeerEntries = 4
	m := openMachine(t, cfg, vfs.NewMem())
	defer closeMachine(t, m)
	j, id, source := mustJob(t, jobFile("{tumbling: 10ms}")), catalog.GenerationOf(1, 1), sourceOf("a", 0)
	m.Apply(1, Encode(&AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning()}))
	m.Apply(2, Encode(&AddSources{id, "a", []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}}))
	for n := range int64(10) {
		step := crdt.Range{Source: source, From: pointOf(source, "", n, 0).Mark(), To: pointOf(source, "", n+1, 0)}
		m.Apply(uint64(n+3), Encode(&Advance{crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{step}}}))
	}
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	for after, want := range map[uint64]int{0: 0, 7: 0, 8: 4, 11: 1} {
		if list, complete, err := snap.PeerEntriesAfter(after, 100); len(list) != want || complete != (want > 0) || err != nil {
			t.Errorf("after %d: %v, complete %t, %v", after, list, complete, err)
		}
	}
	if _, found, err := snap.view.Get(keyspace.PeerEntryKey(7)); found || err != nil {
		t.Errorf("an entry beyond the reach is stored: %t, %v", found, err)
	}
}
