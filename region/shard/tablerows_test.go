package shard

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAReplayNeedsTheRowsThatAFilterRejectsButNotDeletedOnes(t *testing.T) {
	const table = 1
	r := joinRigOf(t, openMachine(t, twoRegions(), vfs.NewMem()), []byte(`{
		name: j, retention: forever, join: {type: inner}, window: {global: true}, select: {l: l.v, r: r.v}, sources: [
		{as: l, topic: l, format: json, time: {field: ts, unit: ms}, key: [k]},
		{as: r, topic: r, format: json, time: {field: ts, unit: ms}, key: [k], table: true, envelope: debezium, where: v > 5}]}`))
	t.Cleanup(func() { closeMachine(t, r.m) })
	passing, filtered := joinRecord{key: 1, time: 1, v: 9}, joinRecord{key: 2, time: 1, v: 1}
	r.write(table, passing, filtered, joinRecord{key: 3, time: 1, v: 1, deleted: true})
	start := catalog.Offsets{{Log: catalog.LogOf(joinSource(table)), Offset: 3}}
	expect := func(want OldRows) {
		t.Helper()
		snap, err := r.m.Snapshot()
		r.must(err)
		defer snap.Close()
		if got, err := snap.OldRows(snap.Generation(r.id), table, start); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	expect(OldRows{Current: 1, Needed: 2})
	r.write(table, passing)
	expect(OldRows{Needed: 1})
	r.write(table, filtered)
	expect(OldRows{})
}
