package upkeep_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

const lookupFile = `{name: count, retention: 1h, join: {lookup: r}, select: {n: r.n}, sources: [{as: e, topic: e, format: json, time: ts, key: [id]},
  {as: r, topic: events, table: true, format: json, envelope: upsert, key: [id]}]}`

// The table has more rows than one step reads, and its last row more obsolete versions than one command deletes.
func TestVersionsAreTrimmedOnceNoLookupCanReadThem(t *testing.T) {
	w := peertest.New(t, peertest.Options{Lead: func(ctx context.Context, r *peertest.Region) {
		upkeep.Run(ctx, upkeep.Options{Replica: r.Replica, Peers: r.Shard, Every: time.Millisecond})
	}}, "a")
	j, a := peertest.NewJob(t, 1, []byte(lookupFile)), w.Region("a")
	source := crdt.Source{Input: 1, Region: "a", Topic: "events"}
	parsed, err := job.LoadJob("count", j.Add.File)
	if err != nil {
		t.Fatal(err)
	}
	j.Add.Pinned = job.PinsOf(parsed)
	a.Must(j.Add,
		&shard.AddSources{Generation: j.ID, Origin: "a", Sources: []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})

	const many = shard.TrimSlots + 10
	c := &shard.Advance{Advance: crdt.Advance{Generation: j.ID, Origin: "a",
		Ranges: []crdt.Range{{Source: source, From: crdt.FirstPoint(source, 0).Mark(), To: peertest.Point(source, "x", 1)}}}}
	add := func(id, time int64, deletes bool) {
		cell := rows.VersionCell(time, 0, deletes, nil)
		key := rows.AppendVersionKey(crdt.Int(id).AppendKey(nil), time)
		c.Deltas = append(c.Deltas, crdt.Delta{Slot: crdt.Slot{Time: rows.VersionsTime, Key: key, Class: 2}, Cell: cell.AppendTo(nil, &crdt.Schema{Ops: record.JoinSchema().Ops, Spans: true})})
	}
	for _, time := range []int64{3000, 2001, 2000, 1999, 500} {
		add(0, time, false)
	}
	add(1, 700, true) // stays, or an older version of another origin would return
	add(1, 600, false)
	for i := range int64(many) {
		add(2+i, 0, false)
	}
	for i := range int64(many) {
		add(2+many, -i, false)
	}
	a.Must(c)

	await := func(horizon int64, first ...string) {
		a.Must(&shard.Horizon{Generation: j.ID, H: horizon})
		w.Await(fmt.Sprintf("only %v and one version of each other row", first), func() bool {
			got := versionsOf(t, a, j.ID)
			return len(got) == len(first)+many+1 && slices.Equal(got[:len(first)], first)
		})
	}
	await(2500, "0@3000", "0@2001", "0@2000", "1@700")
	await(3000, "0@3000", "1@700")
}

// versionsOf lists a region's own versions as key@time.
func versionsOf(t *testing.T, r *peertest.Region, id crdt.GenerationID) (list []string) {
	snap, err := r.Replica.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	if err := snap.Slots(snap.Generation(id), r.Name, rows.VersionsTime, rows.VersionsTime, func(slot crdt.Slot, _ []byte) bool {
		key, time, _ := rows.CutVersionKey(slot.Key)
		v, _, _ := crdt.CutKey(key)
		list = append(list, fmt.Sprintf("%d@%d", v.Int(), time))
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return list
}
