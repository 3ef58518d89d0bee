package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/archive"
	"github.com/watershed-db/watershed/log/embedded"
	client "github.com/watershed-db/watershed/log/kafka"
)

// newArchiver returns a mirror that only archives a topic of east. more are further lines of its file.
func newArchiver(t *testing.T, broker, topic, url, more string) *mirrored {
	m := &mirrored{t: t, from: broker, east: dialKafka(t, broker), output: new(child.Tail), config: filepath.Join(t.TempDir(), "mirror.yaml")}
	noError(t, os.WriteFile(m.config, fmt.Appendf(nil, "deployment: e2e\nregion: %s\nkafka: {brokers: [%q]}\narchives: [{url: %q, topics: [%s], interval: 20ms}]\n%s\n",
		east, broker, url, topic, more), 0o644))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the mirror said:\n%s", m.output)
		}
	})
	return m
}

// emptied is a cluster as it would be after retention has deleted everything.
type emptied struct{ *client.Client }

func (c emptied) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	spans, err := c.Client.Spans(ctx, topics...)
	for p, span := range spans {
		spans[p] = log.Span{Start: span.End, End: span.End}
	}
	return spans, err
}

func (emptied) Fetch(context.Context, log.Partition, int64, int32) ([]log.Record, int64, error) {
	return nil, 0, log.ErrRecordsGone
}

// awaitArchived waits until east's archive covers a partition, and compares its records with the cluster's.
func awaitArchived(t *testing.T, cluster *client.Client, url string, p log.Partition) {
	t.Helper()
	files, err := archive.Open(t.Context(), url, east)
	noError(t, err)
	defer files.Close()
	spans, err := cluster.Spans(t.Context(), p.Topic)
	noError(t, err)
	var got []log.Record
	at := int64(0)
	await(t, settleWithin, "the archive", func() (bool, string) {
		for at < spans[p].End {
			records, next, err := archive.NewLog(emptied{cluster}, files).Fetch(t.Context(), p, at, 1<<30)
			if err != nil {
				return false, err.Error()
			}
			got, at = append(got, records...), next
		}
		return true, ""
	})
	want := committed(t, cluster, p)
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("%s has %d records, and its archive %d", p, len(want), len(got))
	}
	var h crdt.Hasher
	for i := range want {
		if got[i].Hash(&h) != want[i].Hash(&h) {
			t.Fatalf("the archive has %v for %v", got[i], want[i])
		}
	}
}

// Two mirrors write one bucket and are killed in turns, while transactions are committed or aborted.
func TestKilledMirrorsArchiveEachRecordOnce(t *testing.T) {
	t.Parallel()
	bin := binary(t)
	server, proxy := s3.Serve(t)
	broker, err := embedded.Start(embedded.Config{})
	noError(t, err)
	t.Cleanup(broker.Close)
	url := proxy.Place("raw")
	pair := []*mirrored{newArchiver(t, broker.Addrs()[0], mirroredTopic, url, ""), newArchiver(t, broker.Addrs()[0], mirroredTopic, url, "")}
	_, err = pair[0].east.CreateTopic(t.Context(), mirroredTopic, mirroredPartitions, 1, nil)
	noError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	written := make(chan int, 1)
	go func() { written <- pair[0].write(ctx) }()
	files := func() int {
		names, _ := filepath.Glob(filepath.Join(server.Data(t), "raw", east, mirroredTopic, "*", "*", "*.parquet"))
		return len(names)
	}
	pair[1].start(bin)
	for i := range 4 {
		pair[i%2].start(bin)
		want := files() + 4 + rand.IntN(6)
		await(t, settleWithin, "more files", func() (bool, string) { return files() >= want, fmt.Sprint(files()) })
		pair[1-i%2].process.Kill()
	}
	cancel()
	<-written
	for i := range int32(mirroredPartitions) {
		awaitArchived(t, pair[0].east, url, log.Partition{Topic: mirroredTopic, Index: i})
	}
	if last := pair[1].process; !last.Stop(settleWithin) || last.Err() != nil {
		t.Errorf("the mirror did not end cleanly: %v", last.Err())
	}
}

// One job reads a topic from Kafka. Kafka then loses all of it, and a paused job, a replay and a new job come to the same points and rows.
func TestJobsOnATopicThatLostItsBeginningEqualOneThatReadItAll(t *testing.T) {
	t.Parallel()
	binary(t)
	lake, p := t.TempDir(), log.Partition{Topic: "events"}
	d := startDev(t, t.TempDir(), "--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1", "--archive", lake, "--job", writeJob(t, eventJob))
	run := func(args ...string) []byte { return must(t, append(args, d.endpoint(east)...)...) }
	apply := func(name string) {
		run("job", "apply", writeJob(t, strings.Replace(eventJob, "name: events", "name: "+name, 1)))
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(d.Regions[east].Kafka...))
	noError(t, err)
	defer cl.Close()
	cluster := dialKafka(t, d.Regions[east].Kafka[0])

	apply("paused")
	run("job", "pause", "paused")
	for _, who := range []string{"a", "b"} { // a file for each
		produceEvents(t, cl, who, 500)
		awaitArchived(t, cluster, lake, p)
	}
	awaitRows(t, counted("a", 500)+counted("b", 500), d.endpoint(east)...)
	offsets := make(kadm.Offsets)
	offsets.AddOffset(p.Topic, p.Index, 1000, -1)
	deleted, err := kadm.NewClient(cl).DeleteRecords(t.Context(), offsets)
	noError(t, err)
	noError(t, deleted.Error())
	produceEvents(t, cl, "c", 7)
	awaitRows(t, counted("a", 500)+counted("b", 500)+counted("c", 7), d.endpoint(east)...)
	want, err := d.query(east, "events")
	noError(t, err)

	run("job", "resume", "paused")
	run("job", "replay", "events", "--from", "earliest", "--job", writeJob(t, strings.Replace(eventJob, "    key:", "    where: ts >= 0\n    key:", 1)))
	apply("later")
	for _, name := range []string{"paused", "events-v2", "later"} {
		await(t, settleWithin, "the rows of "+name, func() (bool, string) {
			got, err := d.query(east, name)
			if err != nil {
				return false, err.Error()
			}
			for i, raw := range got.Rows {
				got.Rows[i] = bytes.Replace(raw, []byte(`,"generation":"events-v2"`), nil, 1)
			}
			return reflect.DeepEqual(got.Frontiers, want.Frontiers) && bytes.Equal(lines(got.rows(t)), lines(want.rows(t))), fmt.Sprint(got.Frontiers)
		})
	}
	run("audit", "events", "--recount") // it compares the chains of hashes too

	var files []string
	await(t, settleWithin, "a file after the one that is deleted", func() (bool, string) { // the mirror would take its place with a hole
		files, err = filepath.Glob(filepath.Join(lake, east, "events", "*", "0", "*.parquet"))
		return len(files) > 2, fmt.Sprint(files, err)
	})
	noError(t, os.Remove(files[1]))
	apply("stopped")
	await(t, settleWithin, "a stopped source", func() (bool, string) {
		said := run("source", "show", "--output", "json")
		return bytes.Contains(said, []byte(files[1]+" is missing")), string(said)
	})
}
