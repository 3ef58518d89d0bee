package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// realRegistry names the variable with the address of a real schema registry that is empty. jepsen/registry.sh starts one and runs the test.
const realRegistry = "WATERSHED_SCHEMA_REGISTRY"

func fakeRegistry(t *testing.T) string {
	t.Helper()
	r := srfake.New()
	t.Cleanup(r.Close)
	return r.URL()
}

func kafkaOf(t *testing.T, d *deployment, region string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(d.Regions[region].Kafka...), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

func firstRecord(t *testing.T, d *deployment, topic string) *kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
	defer cancel()
	for cl := kafkaOf(t, d, east, kgo.ConsumeTopics(topic)); ctx.Err() == nil; {
		if records := cl.PollFetches(ctx).Records(); len(records) > 0 {
			return records[0]
		}
	}
	t.Fatalf("nothing comes in %s", topic)
	return nil
}

// This test runs the commands of docs/guides/formats.md. Then the topic's schema changes, and a consumer reads the rows.
func TestTheFormatsPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	registry := cmp.Or(os.Getenv(realRegistry), fakeRegistry(t))
	page := openPage(t, "guides/formats.md", "", "REGISTRY="+registry)
	var d *dev
	said := page.run(func(line string) bool {
		if !strings.HasPrefix(line, "watershed dev --data") {
			return false
		}
		flags := strings.Fields(strings.NewReplacer("examples/", "../../examples/", "$REGISTRY", registry).Replace(line))[4:]
		d = startDev(t, filepath.Join(page.dir, "try"), append(flags, "--regions", east, "--nodes", "1", "--shards", "1", "--partitions", "1")...)
		page.env = append(page.env, "WATERSHED_ENDPOINT="+d.Regions[east].GRPC[0])
		return true
	})
	const swiss = `"key":{"country":"CH"},"orders":2,"revenue":43.5,"coupons":1`
	for job, want := range map[string]string{"avro": swiss, "protobuf": swiss, "items": `{"sku":"tea"},"pieces":4,"revenue":18.00,"countries":2`, "changes": `"accounts":1,"total":130`} {
		var rows string
		for line, out := range said {
			if strings.HasPrefix(line, "watershed run --job examples/formats/"+job) {
				rows = out
			}
		}
		if !strings.Contains(rows, want) {
			t.Errorf("%s: the rows are %s, want %s", job, rows, want)
		}
	}

	if records := said["watershed consume orders --schema-registry $REGISTRY --data ./try"]; !strings.Contains(records, `"placed":"2024-03-05T09:02:11Z"`) {
		t.Errorf("consume prints %s", records)
	}

	// A producer with a compatible schema, and one with a union that nobody expected.
	for _, c := range [][2]string{{`"float"`, "100"}, {`["double","string"]`, `"free"`}} {
		page.file("new.avsc", `{"type":"record","name":"Order","fields":[{"name":"country","type":"string"},{"name":"total","type":`+c[0]+`},
			{"name":"placed","type":{"type":"long","logicalType":"timestamp-micros"}}]}`)
		page.file("new.jsonl", `{"placed":"2024-03-05T10:30:00Z","country":"DE","total":`+c[1]+`}`)
		shell(t, page.dir, page.env, "watershed produce orders new.jsonl --schema new.avsc --schema-registry $REGISTRY --data try")
	}
	if aside := fmt.Sprintf("%s", firstRecord(t, d.deployment, "orders-invalid").Headers); !strings.Contains(aside, "field total has the type string, but the job's schema expects double") {
		t.Errorf("the invalid record has the headers %s", aside)
	}
	runbook := readProcedure(t, "runbook.md", "Records are invalid", map[string]string{"E": d.Regions[east].GRPC[0], "NAME": "revenue"})
	runbook.until("watershed job show", "it to give the reason", func(said string) bool { return strings.Contains(said, "field total has the type string") })

	await(t, settleWithin, "the rows of both schemas", func() (bool, string) {
		rows := string(must(t, append([]string{"query", "revenue"}, d.endpoint(east)...)...))
		return strings.Contains(rows, swiss) && strings.Contains(rows, `"orders":2,"revenue":128.5`), rows
	})
	if row := consumed(t, registry, firstRecord(t, d.deployment, "revenue")); !strings.Contains(row, `"country":"CH","orders":2,"revenue":43.5,"coupons":1`) {
		t.Errorf("a consumer reads %s", row)
	}
}

// consumed returns an Avro record as the libraries read it, in JSON.
func consumed(t *testing.T, registry string, r *kgo.Record) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	id, body, err := new(sr.ConfluentHeader).DecodeID(r.Value)
	check(err)
	client, err := sr.NewClient(sr.URLs(registry))
	check(err)
	text, err := client.SchemaByID(t.Context(), id)
	check(err)
	s, err := avro.Parse(text.Schema)
	check(err)
	var v any
	_, err = s.Decode(body, &v)
	check(err)
	row, err := s.EncodeJSON(v)
	check(err)
	return string(row)
}

// TestACopyIsReadAsItsOriginIs: the registries of two regions give one id to different schemas. A region continues with the source of a lost one from
// the copy of its log, and reads the origin's schema, timestamp, key, header, partition and offset.
func TestACopyIsReadAsItsOriginIs(t *testing.T) {
	t.Parallel()
	args := []string{"--nodes", "1", "--shards", "1", "--partitions", "2", "--mirror", "--job", writeJob(t, `name: own
sources:
  - topic: events
    format: protobuf
    time: $timestamp
    key: [$key, $headers.trace, $partition, $offset]
    aggregates: {a: sum(a)}
window: {tumbling: 1s}
`)}
	for region, fields := range map[string]string{east: "int32 a = 1; int32 b = 2;", west: "int32 b = 1; int32 a = 2;"} {
		address := fakeRegistry(t)
		client, err := sr.NewClient(sr.URLs(address))
		if err != nil {
			t.Fatal(err)
		}
		s := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Event {` + fields + `}`}
		if id, err := client.RegisterSchema(t.Context(), "events-value", s, -1, -1); id != 1 || err != nil {
			t.Fatal(id, err)
		}
		args = append(args, "--schema-registry", region+"="+address)
	}
	d := startDev(t, filepath.Join(t.TempDir(), "try"), args...)
	send := func(region string, ms int64) {
		r := &kgo.Record{Topic: "events", Partition: 1, Key: []byte(region), Timestamp: time.UnixMilli(ms), Value: []byte("\x00\x00\x00\x00\x01\x00\x08\x01\x10\x02"),
			Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("t")}}}
		if err := kafkaOf(t, d.deployment, region, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	holds := func(end, region string, offset, a int) {
		t.Helper()
		want := fmt.Sprintf(`%sZ","key":{"$key":%q,"$headers.trace":"t","$partition":1,"$offset":%d},"a":%d`, end, region, offset, a)
		await(t, settleWithin, want, func() (bool, string) {
			r := watershed(t, nil, append([]string{"query", "own"}, d.endpoint(east)...)...)
			return strings.Contains(string(r.stdout), want), fmt.Sprintf("%s%s", r.stdout, r.stderr)
		})
	}
	send(east, 1000)
	send(west, 1000)
	holds("00:00:02", east, 0, 1)
	holds("00:00:02", west, 0, 2)
	d.kill(west, 0)
	send(west, 5000)
	holds("00:00:06", west, 1, 2)
}
