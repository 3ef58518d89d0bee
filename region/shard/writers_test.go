package shard

import (
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const topicAndTable = "emit: {from: every-region, sinks: [{kafka: {topic: out, form: rows}}, {postgres: {target: db, table: t, from: owner}}]}"

func TestATableThatAnotherRegionWritesHoldsNothingBack(t *testing.T) {
	w := newRegionWorld(t, twoRegions(), vfs.NewMem(), topicAndTable)
	defer closeMachine(t, w.m)
	p := w.m.State().Generation(w.id).Plan
	g := &Generation{Plan: p, outboxes: outbox.Set{
		{Outlet: "kafka", Full: 120, Shown: 120, Open: &outbox.OpenPlan{To: 180}}, {Outlet: "postgres db/t", Full: 60, Shown: 60},
	}}
	st := newState()
	st.own.Record.Promised = 7
	if !st.EmitsBy(g, &g.outboxes[0]) || st.EmitsBy(g, &g.outboxes[1]) || st.EmitsAll(g) || st.Finished(g) != 120 {
		t.Errorf("a region that is not the owner should write only the topic, and has finished up to %d", st.Finished(g))
	}
	if g.ShownByOwners() != 60 || g.maxShown() != 60 || st.Yielded(g) != 7 {
		t.Errorf("the owner would hear of the topic's rows: shown %d and %d, yielded %d", g.ShownByOwners(), g.maxShown(), st.Yielded(g))
	}
}

func TestAShardFollowsAnEditionThatTheFileNoLongerNames(t *testing.T) {
	fs, cfg := vfs.NewMem(), twoRegions()
	w := newRegionWorld(t, cfg, fs, "emit: {sinks: [{kafka: {topic: out}}]}")
	g := w.m.State().Generation(w.id)
	update := &UpdateGeneration{ID: g.ID, File: g.Plan.File, Meaning: g.Meaning, Edition: true}
	w.do(Applied, update)
	closeMachine(t, w.m)
	w.m = openMachine(t, cfg, fs)
	defer closeMachine(t, w.m)
	w.do(Duplicate, update)
	if !g.NeedsOwner() || w.m.State().Generation(w.id).NeedsOwner() {
		t.Error("the edition should have given the topic to every region")
	}
}

func TestTheRulesOfSinksAreEncodedInTheirFormat(t *testing.T) {
	for _, c := range []Command{
		&UpdateGeneration{File: []byte("file"), Edition: true},
		&Absent{Absence: Absence{Excused: true}},
		outbox.To("postgres db/t", &outbox.Repair{Step: outbox.RepairShared}),
	} {
		if got, err := Decode(Encode(c)); err != nil || !reflect.DeepEqual(got, c) || commandFormat(c) != 18 {
			t.Errorf("%+v has format %d, and came back as %+v, %v", c, commandFormat(c), got, err)
		}
	}
	set := outbox.NewSet()
	set[0].SharedTarget = true
	if !outbox.ReadSet(readerOf(set.Append(nil)))[0].SharedTarget {
		t.Error("an outbox forgets that its target is shared")
	}
}

func TestADroppedDeleteIsRecalledIfItsRevisionWins(t *testing.T) {
	version := func(origin crdt.RegionID, c record.Cell, records uint64) heldVersion {
		c.Since, c.Source = ^c.Time, rows.Revision{Series: 1, Records: records}.AppendSource(nil, origin)
		return heldVersion{origin: origin, cell: c}
	}
	deleted, stale := version("a", rows.VersionCell(5, 0, true, nil), 12), version("b", rows.VersionCell(9, 0, false, nil), 11)
	winner := winnerOf([]heldVersion{deleted, stale}).asWinner(nil)
	if got, lacks := winner.lackedBy([]heldVersion{stale}, 100); !lacks || !reflect.DeepEqual(got, deleted.cell) {
		t.Errorf("the region gets %+v, %t, want %+v", got, lacks, deleted.cell)
	}
}
