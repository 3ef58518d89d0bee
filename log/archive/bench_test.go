package archive

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/outcome"
)

const benchJob = `name: rides
sources:
  - topic: rides
    format: json
    time: {field: ts, unit: ms}
    key: [zone]
    aggregates: {rides: count(), fares: sum(fare)}
window: {tumbling: 1m}
`

const benchRecords, benchPartitions = 2_000_000, 4

// BenchmarkAJobReads has a worker's feed read the same records from Kafka and from the archive, in turns. The archive is in a folder,
// or with WATERSHED_BENCH_S3=1 in a local S3 server.
func BenchmarkAJobReads(b *testing.B) {
	a := openFolder(b)
	if os.Getenv("WATERSHED_BENCH_S3") == "1" {
		server, _ := s3.Serve(b)
		var err error
		a, err = Open(b.Context(), fmt.Sprintf("s3://%s/raw?endpoint=http://%s", s3.Bucket, server.Addr()), "east")
		must(b, err)
	}
	kept, moved := connect(b, startBroker(b)), connect(b, startBroker(b))
	moved.archive = a
	for _, w := range []*world{kept, moved} {
		w.fill()
	}
	writer := NewWriter(a, moved.writer("rides", 0).config)
	began := time.Now()
	must(b, moved.catchUp(writer))
	written := time.Since(began)
	for i := range int32(benchPartitions) {
		moved.expire(log.Partition{Topic: "rides", Index: i}, benchRecords/benchPartitions)
	}
	var fromKafka, fromArchive time.Duration
	for b.Loop() {
		took, want := readAsAJob(b, kept.client)
		fromKafka += took
		took, got := readAsAJob(b, moved.Log)
		fromArchive += took
		if got != want {
			b.Fatalf("the points are %v, want %v", got, want)
		}
	}
	b.ReportMetric(float64(b.N)*benchRecords/fromKafka.Seconds(), "kafka-records/s")
	b.ReportMetric(float64(b.N)*benchRecords/fromArchive.Seconds(), "archive-records/s")
	b.ReportMetric(100*fromKafka.Seconds()/fromArchive.Seconds(), "%-of-kafka")
	b.ReportMetric(benchRecords/written.Seconds(), "written-records/s")
}

// fill writes the same rides each time, compressed with Snappy.
func (w *world) fill() {
	const start = 1_700_000_000_000
	w.createTopic("rides", benchPartitions)
	random := rand.New(rand.NewPCG(1, 2))
	records := make([]*kgo.Record, 0, 10_000)
	for i := range int64(benchRecords) {
		records = append(records, &kgo.Record{Topic: "rides", Partition: int32(i % benchPartitions), Timestamp: time.UnixMilli(start + i),
			Value: fmt.Appendf(nil, `{"ts":%d,"zone":"zone-%d","fare":%d,"rider":"%016x","lat":%.5f,"lon":%.5f,"product":"standard"}`,
				start+i, random.IntN(1000), random.IntN(9000), random.Uint64(), 40+random.Float64(), random.Float64()-74)})
		if len(records) == cap(records) {
			must(w.t, w.raw.ProduceSync(w.t.Context(), records...).FirstErr())
			records = records[:0]
		}
	}
}

func readAsAJob(b *testing.B, from log.Readable) (took time.Duration, points [benchPartitions]crdt.Point) {
	j, err := job.LoadJob("rides", []byte(benchJob))
	must(b, err)
	feed := batcher.New(j, crdt.GenerationID{}, "east", 1)
	source := func(i int32) crdt.Source { return crdt.Source{Region: "east", Topic: "rides", Partition: i} }
	var positions []log.Position
	for i := range int32(benchPartitions) {
		_, err := feed.Add(source(i), input.DeclaredLayout(&j.Last().Inputs[0]), []crdt.Point{crdt.FirstPoint(source(i), 0)})
		must(b, err)
		positions = append(positions, log.Position{Partition: log.Partition{Topic: "rides", Index: i}})
	}
	began := time.Now()
	c, err := from.Open(hclog.NewNullLogger())
	must(b, err)
	defer c.Close()
	must(b, errors.Join(c.Assign(b.Context(), positions...)...))
	for counted := 0; counted < benchRecords; {
		batches, err := c.Poll(b.Context(), 1024)
		must(b, err)
		for _, batch := range batches {
			reader, err := feed.Reader(source(batch.Index))
			must(b, errors.Join(err, batch.Err))
			must(b, reader.ReadAll(batch.Records, func(_ *log.Record, d outcome.Decision) {
				if counted++; d.Outcome != crdt.Counted {
					b.Fatal(d)
				}
			}))
		}
	}
	for i := range points {
		points[i], _ = feed.Point(source(int32(i)))
	}
	return time.Since(began), points
}
