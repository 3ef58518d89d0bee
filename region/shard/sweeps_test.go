package shard

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestASweepVoidsAnotherOriginsRowsInEveryPartOfASplit(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fs, id := vfs.NewMem(), catalog.GenerationOf(1, 1)
	m := openMachine(t, twoRegions(), fs)
	defer closeMachine(t, m)
	j, err := job.LoadJob("job", []byte(`{name: j, sources: [{topic: rows, format: json, table: true, envelope: rows}], select: {n: n}}`))
	check(err)
	records := map[crdt.RegionID][]string{"a": {
		`{"window_end":"9999-12-31T23:59:59.999Z","sweep":"0001-01-01T00:00:00Z","shard":"0/1","revision":25,"retracted":true}`}}
	for n := range 30 {
		records["b"] = append(records["b"], fmt.Sprintf(`{"window_end":null,"key":{"k":%d},"n":1,"shard":"0/1","revision":%[1]d}`, n))
	}
	commands := []Command{&AddGeneration{ID: id, Name: j.Name, Meaning: j.Meaning(), File: j.File, Pinned: job.PinsOf(j)}}
	for origin, values := range records {
		source, feed := crdt.Source{Region: origin, Topic: "rows"}, batcher.New(j, id, origin, 1)
		first, err := feed.Add(source, decode.Layout{}, []crdt.Point{crdt.FirstPoint(source, 0)})
		check(err)
		reader, err := feed.Reader(source)
		check(err)
		for offset, value := range values {
			_, err := reader.Read(&log.Record{Offset: int64(offset), Timestamp: 1, Value: []byte(value)})
			check(err)
		}
		commands = append(commands, &AddSources{Generation: id, Origin: origin, Sources: []crdt.SourcePoint{{Source: source, Point: first}}},
			&Advance{Advance: *feed.Flush(0)})
	}
	for i, c := range commands {
		if res := m.Apply(uint64(i+1), Encode(c)).(Result); res.Code != Applied {
			t.Fatalf("%T: %+v", c, res)
		}
	}
	parts, err := splitInto(t, m, fs, "whole", 3)
	check(err)
	left := 0
	for _, part := range parts {
		check(part.Rows(part.Generation(id).First(), rows.Everything(), func(*rows.Row) error {
			left++
			return nil
		}))
	}
	if left != 5 {
		t.Errorf("%d rows are left, want those of the revisions 25 to 29", left)
	}
}
