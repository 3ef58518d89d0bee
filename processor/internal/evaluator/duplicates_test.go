package evaluator_test

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowheader"
)

// summing returns the slots of a job that sums n by the log's timestamps. It has some more members and pins.
func summing(t *testing.T, members string, pins ...job.Pinned) *enginetest.Versions {
	file := "{name: s, sources: [{topic: t, format: json, time: $timestamp, key: {k: '1'}, aggregates: {n: sum(n)}}], " + members + "}"
	j, err := job.Load("job", []byte(file), append(pins, job.Pinned{Name: plan.FilePin, Version: 1}))
	if err != nil {
		t.Fatal(err)
	}
	return &enginetest.Versions{T: t, Job: j}
}

// appended returns a version of a flat row, which is a duplicate at the given addresses.
func appended(row string, revision, n int, timestamp int64, duplicateAt ...string) log.Record {
	r := log.Record{Timestamp: timestamp, Value: fmt.Appendf(nil, `{"n":%d}`, n)}
	r.Headers = []crdt.Header{{Key: rowheader.Revision, Value: fmt.Append(nil, revision)}, {Key: rowheader.Row, Value: []byte(row)}}
	for _, address := range duplicateAt {
		r.Headers = append(r.Headers, crdt.Header{Key: rowheader.Duplicate, Value: []byte(address)})
	}
	return r
}

func TestARowThatEveryRegionWritesCountsInItsHomeRegion(t *testing.T) {
	for _, window := range []string{"window: {global: true}", "window: {tumbling: 1h}"} {
		summing(t, window).
			Read("east", appended("x", 1, 3, 100), appended("y", 1, 40, 130, "shop/east/t")).
			Read("west", appended("y", 1, 40, 110), appended("x", 1, 3, 120, "shop/west/t")).
			Want("=43", "filtered", "filtered")
	}
}

func TestADuplicateCountsWhereNoHomeHasItsRow(t *testing.T) {
	summing(t, "window: {global: true}").
		Read("east", appended("x", 1, 1, 100, "other/east/t"), appended("y", 1, 20, 100, "shop/west/t"), appended("z", 1, 300, 100, "shop/east/u")).
		Want("=321")
	summing(t, "window: {global: true}, scope: region").Read("east", appended("x", 1, 1, 100, "shop/east/t")).Want("=1")
}

func TestUniqueRowsCountOnceFromAnyRegionInTheirHighestVersion(t *testing.T) {
	plain := log.Record{Timestamp: 100, Value: []byte(`{"n":5000}`)}
	summing(t, "window: {global: true}", job.Pinned{Name: "unique_rows", Version: 1}).
		Read("east", appended("x", 1, 3, 100), appended("y", 1, 10, 100), appended("x", 1, 3, 900), plain).
		Read("west", appended("x", 1, 3, 120, "shop/west/t"), appended("y", 2, 40, 130, "shop/west/t"), appended("z", 1, 600, 140, "shop/west/t"), plain).
		Want("=10643")
}

func TestARebuiltRegionsRowsReplaceThoseOfItsEarlierTopic(t *testing.T) {
	const end = `"9999-12-31T23:59:59.999Z"`
	row := func(key string, epoch, n int) log.Record {
		return log.Record{Key: []byte(key), Value: fmt.Appendf(nil, `{"epoch":%d,"n":%d,"revision":%[2]d}`, epoch, n)}
	}
	sweep := log.Record{
		Key:   []byte(`{"shard":"0/2","sweep":"0001-01-01T00:00:00Z","window_end":` + end + `}`),
		Value: []byte(`{"window_start":` + end + `,"window_end":` + end + `,"epoch":9,"revision":1,"retracted":true}`),
	}
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: regional-rows")}
	v.Read("east", row("kept", 5, 7)).Read("west", row("kept", 5, 80), row("lost", 5, 4))
	v.Life = 1
	v.Read("west", row("kept", 5, 2), sweep).Want("=- =2 =7")
}
