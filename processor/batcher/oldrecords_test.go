package batcher_test

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAllRecordsCountAfterTheFirstWithTheStartupsTimestamp(t *testing.T) {
	o := enginetest.NewOperator(t, `{name: j, sources: [{topic: t, format: json, time: $timestamp, startup: {timestamp: 50}}], select: {n: n}}`)
	for i, c := range []struct {
		timestamp int64
		want      crdt.Outcome
	}{{10, crdt.Filtered}, {49, crdt.Filtered}, {50, crdt.Counted}, {20, crdt.Counted}} {
		got, err := o.Judge(&log.Record{Offset: int64(i), Timestamp: c.timestamp, Value: []byte(`{}`)})
		if err != nil || got.Outcome != c.want {
			t.Errorf("record %d is %v, want %v: %v", i, got.Outcome, c.want, err)
		}
	}
}

func TestAStatelessJobCarriesAnOldRecordAboveTheHorizon(t *testing.T) {
	const horizon = 100_000
	p := enginetest.ParseJob(t, `{name: j, sources: [{topic: t, format: json, time: $timestamp}], select: {n: n}, retention: 1m}`)
	feed := batcher.New(p, crdt.GenerationID{1}, "a", 1)
	source := crdt.Source{Region: "a", Topic: "t"}
	if _, err := feed.Add(source, decode.Layout{}, []crdt.Point{crdt.FirstPoint(source, 0)}); err != nil {
		t.Fatal(err)
	}
	reader, err := feed.Reader(source)
	if err != nil {
		t.Fatal(err)
	}
	feed.Expire(0, horizon, false)
	for i, timestamp := range []int64{5, 160_000} {
		if got, err := reader.Read(&log.Record{Offset: int64(i), Timestamp: timestamp, Value: []byte(`{}`)}); err != nil || got.Expired {
			t.Fatalf("record %d is %+v: %v", i, got, err)
		}
	}
	deltas := feed.Flush(0).Deltas
	if len(deltas) != 2 || deltas[0].Slot.Time != 131_000 {
		t.Fatalf("the slots are %v", deltas)
	}
	if c := rows.Trimmed(p, horizon, rows.NewSorted(deltas)); !c.Next() || c.Slot().Time != 161_000 {
		t.Error("an audit would not compare just the record that the log alone has placed")
	}
}
