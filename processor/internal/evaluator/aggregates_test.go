package evaluator_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/outcome"
)

// sideBySide has sum, and each aggregate whose rate is held against it.
var sideBySide = []string{
	`'sum(fare)'`, `{of: 'sum(fare)', where: 'seats > 1'}`, `'approx_distinct(rider)'`, `'quantile(fare, 0.99)'`, `'topk(driver, 10)'`,
	`'argmax(fare, rider)'`, `'argmin(fare, lat, lon)'`, `'collect(rider, 10)'`, `'topn(row(rider, fare), fare, 10)'`,
	`'bottomn(rider, fare, 10, "ties")'`, `'first(row(lat, lon))'`, `'approx_distinct(row(rider, driver))'`,
}

// feedOf returns the feed of a job with one aggregate, and what reads rides for it.
func feedOf(t testing.TB, aggregate string) (*batcher.Batcher, func([]log.Record)) {
	j := enginetest.ParseJob(t, `{name: a, window: {tumbling: 1h}, sources: [{topic: rides, format: json, time: {field: ts, unit: ms}, key: [city],
		aggregates: {a: `+aggregate+`}}]}`)
	feed := batcher.New(j, crdt.GenerationID{}, enginetest.Rides.Region, 1)
	if _, err := feed.Add(enginetest.Rides, decode.Layout{}, []crdt.Point{crdt.FirstPoint(enginetest.Rides, 0)}); err != nil {
		t.Fatal(err)
	}
	reader, err := feed.Reader(enginetest.Rides)
	if err != nil {
		t.Fatal(err)
	}
	var offset int64
	counted := func(_ *log.Record, v outcome.Decision) {
		if v.Outcome != crdt.Counted {
			t.Fatal(v)
		}
	}
	return feed, func(records []log.Record) {
		for i := range records {
			records[i].Offset, offset = offset, offset+1
		}
		if err := reader.ReadAll(records, counted); err != nil {
			t.Fatal(err)
		}
	}
}

func someRides(n, cities int) []log.Record {
	random, records := rand.New(rand.NewPCG(1, 2)), make([]log.Record, n)
	for i := range records {
		records[i] = log.Record{Timestamp: log.NoTimestamp, Value: fmt.Appendf(nil, `{"ride_id":"r-%06d","rider":"u-%d","driver":"d-%04d",`+
			`"ts":1442018952942,"lat":40.7%04d,"lon":-73.9%04d,"city":"c-%d","fare":%.2f,"currency":"USD","pool":false,"seats":%d}`,
			i, random.IntN(1e6), random.IntN(100), random.IntN(1e4), random.IntN(1e4), random.IntN(cities), 3+10*random.ExpFloat64(), random.IntN(4))}
	}
	return records
}

func TestARecordThatChangesNoAggregateDoesNotAllocate(t *testing.T) {
	records := someRides(200, 1)
	for _, aggregate := range sideBySide {
		if strings.Contains(aggregate, "ties") {
			continue // the same record again is a tie
		}
		_, read := feedOf(t, aggregate)
		for range 10 {
			read(records)
		}
		if n := testing.AllocsPerRun(5, func() { read(records) }); n > 0 {
			t.Errorf("%s: %v allocations for %d records", aggregate, n, len(records))
		}
	}
}

// BenchmarkAggregates takes records from their JSON to an Advance, in batches of 50,000 over 20 keys and over 1,000.
func BenchmarkAggregates(b *testing.B) {
	const batch, stretch = 50_000, 500
	for _, cities := range []int{20, 1000} {
		records := someRides(batch, cities)
		for _, aggregate := range sideBySide {
			b.Run(fmt.Sprint(cities, "/", strings.NewReplacer("'", "", " ", "").Replace(aggregate)), func(b *testing.B) {
				feed, read := feedOf(b, aggregate)
				for b.Loop() {
					for at := 0; at < batch; at += stretch {
						read(records[at : at+stretch])
					}
					feed.Flush(0)
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N*batch), "ns/record")
			})
		}
	}
}
