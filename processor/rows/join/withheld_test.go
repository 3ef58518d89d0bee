package join_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

func TestARecordWhosePartnerIsWithheldIsNotTakenForUnmatched(t *testing.T) {
	const sources = `sources: [{as: e, topic: e, format: json, time: ts, key: [id]},
		{as: r, topic: t, format: json, table: true, envelope: debezium, time: {field: $envelope.source.ts_ms, unit: ms}, key: [id]}]`
	change := func(op, rows string) []log.Record {
		return []log.Record{{Value: fmt.Appendf(nil, `{"op":%q,%s,"source":{"ts_ms":1}}`, op, rows), Timestamp: log.NoTimestamp}}
	}
	tables := map[string][]log.Record{
		"deleted":  change("d", `"before":{"id":1}`),
		"known":    change("u", `"after":{"id":1,"x":"a"}`),
		"withheld": change("u", `"after":{"id":1,"x":"__debezium_unavailable_value"}`),
	}
	for members, want := range map[string]map[string]int{
		`join: {type: left}, window: {global: true}, select: {event: e.id, x: r.x}`:                   {"deleted": 1, "known": 1},
		`join: {type: full, on: 'r.x == "a"'}, window: {global: true}, select: {event: e.id, x: r.x}`: {"deleted": 1, "known": 1},
		`join: {type: anti, on: 'r.x == "a"'}, window: {global: true}, select: {event: e.id, x: e.x}`: {"deleted": 1},
		`join: {type: semi, on: 'r.x == "a"'}, window: {global: true}, select: {event: e.id, x: e.x}`: {"known": 1},
		`join: {type: left, lookup: r}, select: {event: e.id, x: r.x}`:                                {"deleted": 1, "known": 1},
	} {
		j := enginetest.ParseJob(t, "{name: j, "+sources+", "+members+"}")
		stage, states := j.First(), map[string][][]crdt.Delta{}
		for name, table := range tables {
			v := &enginetest.Versions{T: t, Job: j}
			v.Read("a", enginetest.Upsert("", `{"id":1,"ts":"2026-01-01T00:00:00Z"}`)).Input = 1
			v.Read("a", table...).Rewind()
			states[name] = [][]crdt.Delta{v.Deltas}
			if got := rowstest.AllRows(t, stage, states[name]); len(got) != want[name] {
				t.Errorf("%s: with a %s row it has %v", members, name, got)
			}
		}
		hasEvent := new(rows.Prefix)
		hasEvent.Add(0, crdt.Source{Region: "a", Topic: "e"}, 1)
		for before, was := range states {
			for after, is := range states {
				held := rowstest.AllRows(t, stage, was)
				err := join.NewReader(stage, rowstest.StoreOf(is, new(int)), nil).Changes(rows.Past{Prefix: hasEvent, Store: rowstest.StoreOf(was, new(int))},
					rowstest.MarksOf(stage, was, is), rows.Everything(), rowstest.Following(held))
				if err != nil || !maps.Equal(held, rowstest.AllRows(t, stage, is)) {
					t.Errorf("%s: from a %s row to a %s one it ends with %v: %v", members, before, after, held, err)
				}
			}
		}
	}
}
