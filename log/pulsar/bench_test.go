//go:build !nopulsar

package pulsar

import (
	"net/http"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"

	"github.com/watershed-db/watershed/internal/cputime"
	"github.com/watershed-db/watershed/log"
)

// BenchmarkRead reads a backlog with a Consumer and with the library's reader alone, in turns. It reports this process's processor
// time for each record, and the Consumer's rate as a share of the library's.
func BenchmarkRead(b *testing.B) {
	const records = 300_000
	f := newFixture(b)
	f.do(b, http.MethodPut, rides.Topic+"/partitions", "1")
	f.send(b, 0, records, 500)
	var alone, consumer time.Duration
	for b.Loop() {
		began := cputime.Used()
		plain, err := f.broker.Client(b).CreateReader(pulsar.ReaderOptions{Topic: f.first(rides.Topic), StartMessageID: pulsar.EarliestMessageID()})
		must(b, err)
		for range records {
			_, err := plain.Next(b.Context())
			must(b, err)
		}
		plain.Close()
		between := cputime.Used()
		r := follow(b, f, log.Position{Partition: rides})
		for n := 0; n < records; {
			batches, err := r.Poll(b.Context(), 8192)
			must(b, err)
			must(b, batches[0].Err)
			n += len(batches[0].Records)
		}
		r.Close()
		alone, consumer = alone+between-began, consumer+cputime.Used()-between
	}
	b.ReportMetric(float64(alone)/float64(b.N*records), "library-ns/record")
	b.ReportMetric(float64(consumer)/float64(b.N*records), "consumer-ns/record")
	b.ReportMetric(float64(alone)/float64(consumer), "share")
}
