package inherit_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/inherit"
)

const (
	highest = `stages: {m: {sources: [{` + events + `, aggregates: {price: max(price)}}], window: {tumbling: 10s}}}
sources: [{` + e + `, key: [price]}, {as: m, stage: m, key: [price]}]
join: {type: inner}
window: {tumbling: 10s}
select: {a: e.note, b: e.n}`
	distinctPairs = `sources: [{` + e + `, distinct: [k, city, n], key: [k]}, {as: f, ` + events + `, distinct: [n], key: {k: n}}]
join: {type: inner}
window: {tumbling: 10s}
select: {a: e.city, b: e.n}`
)

func TestAPeakFilterStoresTheSameFewRecordsWhereverReadingResumes(t *testing.T) {
	filtered, plain, _ := load(t, replaced(highest, "inner", "left"))
	whole, resumed := state{}.readTo(t, filtered, records), state{}
	for end := int64(3); end <= records; end += 3 {
		resumed = resumed.readTo(t, filtered, end)
	}
	sameCells(t, resumed.cells, whole.cells)
	if !maps.Equal(resumed.points, whole.points) {
		t.Errorf("the points are %v; want %v", resumed.points, whole.points)
	}
	if all := (state{}).readTo(t, plain, records); 5*len(whole.cells) > len(all.cells) {
		t.Errorf("%d of %d slots are stored", len(whole.cells), len(all.cells))
	}
}

// A batch counts more duplicates than fit in one byte.
func TestDistinctRecordsHaveTheSameCellsInAnyBatches(t *testing.T) {
	p, _, _ := load(t, [2]string{distinctPairs, distinctPairs})
	repeated := func(topic string, offset int64) log.Record {
		r := recordAt(topic, offset%2)
		r.Offset = offset
		return r
	}
	var single state
	for end := range int64(records) {
		single = single.readFrom(t, p, repeated, end+1)
	}
	sameCells(t, state{}.readFrom(t, p, repeated, records).cells, single.cells)
}

func TestRecordsBelowAPeakAreNotTakenToBeStored(t *testing.T) {
	for old, with := range map[string]string{"inner": "left", "max(": "min(", "as: e,": "as: e, where: n > 2,", "aggregates": "where: n > 2, aggregates"} {
		before, after, matches := load(t, replaced(highest, old, with))
		if m := matches[1]; m.Fit != inherit.None || !strings.Contains(m.Why, "maximum or minimum") || before.SameCells(after) {
			t.Errorf("with %s the fit is %d: %s", with, m.Fit, m.Why)
		}
	}
}

// Shards copy at different offsets, so the filter must begin at a cutover.
func TestAnInputThatGainsAPeakFilterIsNotIdentical(t *testing.T) {
	if _, _, matches := load(t, [2]string{strings.Replace(highest, "inner", "left", 1), highest}); matches[1].Fit != inherit.Exact {
		t.Errorf("the fit is %d", matches[1].Fit)
	}
}
