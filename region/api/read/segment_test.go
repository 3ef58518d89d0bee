package read

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func parseRides(t *testing.T, top, source string) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("rides.yaml", fmt.Appendf(nil, `{name: rides, %s, sources: [{topic: rides, format: json, time: ts, %s}]}`, top, source))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// The text 7 stands for two keys. A read of both must not become one of all keys.
func TestAKeyThatSpellsANumberReadsNoOtherKeys(t *testing.T) {
	const file = `{name: rides, window: {tumbling: 1m}, sources: [{topic: rides, format: json, time: ts, key: [zone], aggregates: {n: count()}}]}`
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	j, err := job.LoadJob("rides.yaml", []byte(file))
	must(err)
	store, err := keyspace.Open(keyspace.Options{Dir: t.TempDir(), Fatal: must})
	must(err)
	m, err := shard.Open(shard.Options{Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1, Owner: true}, Store: store, Fatal: must})
	must(err)
	defer m.Close()
	id, source, cell := crdt.GenerationID{1}, crdt.Source{Region: "a", Topic: "rides"}, crdt.NewCell(j.Last().Schema())
	first := crdt.FirstPoint(source, 0)
	advance := crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{{Source: source, From: first.Mark(), To: first.After(0, crdt.Hash{1}, 0, crdt.Counted)}}}
	cell.Touch(0)
	for _, end := range []int64{60_000, 120_000} {
		for _, key := range []crdt.Value{crdt.Int(6), crdt.Int(7), crdt.Int(8), crdt.Text("7"), crdt.Text("70")} {
			advance.Deltas = append(advance.Deltas, crdt.Delta{Slot: crdt.Slot{Time: end, Key: key.AppendKey(nil)}, Cell: cell.AppendTo(nil)})
		}
	}
	for i, c := range []shard.Command{
		&shard.AddGeneration{ID: id, Name: j.Name, File: []byte(file), Meaning: j.Meaning(), Pinned: job.PinsOf(j)},
		&shard.AddSources{Generation: id, Origin: "a", Sources: []crdt.SourcePoint{{Source: source, Point: first}}},
		&shard.Advance{Advance: advance},
	} {
		m.Apply(uint64(i+1), shard.Encode(c))
	}
	snap, err := m.Snapshot()
	must(err)
	defer snap.Close()
	sel, err := newSelection(j.Last(), rowid.Secret{}, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{keyPart("zone", crdt.Text("7"))}})
	must(err)
	var read []byte
	must((&segment{selection: *sel}).read(snap, snap.Generation(id).First(), rows.Everything(), func(r *rows.Row) error {
		read = append(r.KeyValues[0].AppendJSON(read), ' ')
		return nil
	}))
	if want := `7 "7" 7 "7" `; string(read) != want {
		t.Errorf("it reads the rows of %s, want %s", read, want)
	}
}

func TestAnEarlierRowGetsTheServingColumnsByName(t *testing.T) {
	old := parseRides(t, "window: {tumbling: 1m}", `key: [zone, city, kind], aggregates: {n: count(), fare: sum(f), tip: sum(t), at: last(x), gone: count()}`)
	next := parseRides(t, "window: {tumbling: 1m}", `columns: {zone: text}, key: [city, zone, car],
  aggregates: {fare: "sum(decimal(f, 2))", n: count(), tip: count(), at: "max(timestamp(x))", added: count()}`)
	r := newShape(old.Last(), next.Last()).of(&rows.Row{
		KeyValues: []crdt.Value{crdt.Int(7), crdt.Text("Basel"), crdt.Text("van")},
		Values:    []crdt.Value{crdt.Int(3), crdt.Float(1.5), crdt.Float(0.5), crdt.Text("noon"), crdt.Int(3)},
	})
	got := string(crdt.ListOf(append(r.KeyValues, r.Values...)...).AppendJSON(nil))
	if want := `["Basel","7",null,1.50,3,null,null,null]`; got != want || newShape(old.Last(), old.Last()) != nil {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The answer is to be complete up to minute 2. Its windows take records for another minute.
func TestASourceIsCompleteIfItIsFinalOrReadToItsEndAndPastTheTimeOrIdle(t *testing.T) {
	const minute = 60_000
	j := parseRides(t, "window: {tumbling: 1m}, allowed_lateness: 1m", "key: [city], aggregates: {n: count()}")
	source := crdt.Source{Region: "b", Topic: "rides"}
	other, sealed := source, source
	other.Partition, sealed.Incarnation = 1, 1
	for _, c := range []struct {
		watermark, upTo int64
		idle            bool
		ends            map[crdt.Source]int64
		says            string
	}{
		{watermark: 3 * minute},
		{watermark: 2 * minute, upTo: minute},
		{watermark: 2 * minute, says: "is silent"},
		{watermark: minute, idle: true, says: "is silent"},
		{watermark: 2 * minute, ends: map[crdt.Source]int64{source: 10}},
		{watermark: 2 * minute, ends: map[crdt.Source]int64{source: 11}, says: "at offset 10 of 11"},
		{watermark: minute, ends: map[crdt.Source]int64{source: 10}, says: "is not idle"},
		{watermark: minute, idle: true, ends: map[crdt.Source]int64{source: 10}},
		{watermark: minute, idle: true, ends: map[crdt.Source]int64{source: 11}, says: "at offset 10 of 11"},
		{watermark: 2 * minute, ends: map[crdt.Source]int64{sealed: 0}, says: "has stopped"},
		{watermark: 2 * minute, ends: map[crdt.Source]int64{source: 10, other: 1}, says: "b/rides/1 is not being read yet"},
	} {
		x := &segment{selection: selection{spec: j.Last()}, upTo: crdt.MaxTime}
		if c.upTo != 0 {
			x.upTo = c.upTo
		}
		at := router.Progress{Points: crdt.Frontier{source: {Offset: 10, Watermark: c.watermark}, {Region: "a", Topic: "rides"}: {}}}
		if c.idle {
			at.Idle = []crdt.Source{source}
		}
		if got := x.lacks(2*minute, &regionEnds{region: "b", ends: c.ends, silent: "is silent"}, at); !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestARegionOfAnOlderBuildHasNotToldItsEnds(t *testing.T) {
	r := &regionEnds{region: "b"}
	r.hear(&watershedv1.SourcesResponse{Regions: []*watershedv1.RegionSources{{Region: "b"}}}, nil)
	if got := (&segment{}).lacks(0, r, router.Progress{}); !strings.Contains(got, "runs a build") {
		t.Errorf("got %q", got)
	}
}

func TestTheLeastEndThatARegionHasToldCounts(t *testing.T) {
	r := &regionEnds{}
	got := lists.Map([]int64{10, 12, 9}, func(end int64) int64 {
		ends := &watershedv1.LogEnds{Logs: []*watershedv1.SourcePoint{{Offset: end}}}
		r.hear(&watershedv1.SourcesResponse{Regions: []*watershedv1.RegionSources{{Ends: ends}}}, nil)
		return r.ends[crdt.Source{}]
	})
	if fmt.Sprint(got) != "[10 10 9]" {
		t.Errorf("got %v", got)
	}
}

func TestAnAddedRegionWaitsForTheWindowsOfARetiredGenerationOnlyIfRegionsShareThem(t *testing.T) {
	for scope, want := range map[string]codes.Code{"global": codes.Unavailable, "region": codes.OK} {
		j := parseRides(t, "window: {tumbling: 1m}, scope: "+scope, "key: [k], aggregates: {n: count()}")
		id := catalog.GenerationOf(1<<16|1, 1)
		m := newMachine(t, 1)
		mustApply(t, m, &shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
		retired := catalog.Lineage{Job: j.Name, Generations: []catalog.Generation{{ID: id, Number: 1, Name: j.Name, Retired: true}}}
		x := segment{generation: id, after: crdt.MinTime, upTo: 60_000}
		if err := x.checkRetired(m.State(), view{lineage: retired}); status.Code(err) != want {
			t.Errorf("scope %s: %v", scope, err)
		}
	}
}
