package topic

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// takeover is a compacted topic of several partitions, which other writers have used.
type takeover struct {
	*testing.T
	k *Opener
}

const takeoverPartitions = 5

func newTakeover(t *testing.T) takeover {
	k, _ := newKafka(t)
	withRegistry(t, k)
	_, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), "taken", takeoverPartitions, 1, map[string]string{"cleanup.policy": "compact"})
	succeeds(t, err)
	return takeover{t, k}
}

var inheriting, hashing = plan.Stored{}, plan.Stored{HashedKeys: true}

// spec returns that of a job which may have plan.Stored.HashedKeys, and whose column k has a type.
func (t takeover) spec(stored plan.Stored, typ, fields string) emit.Spec {
	p, err := job.Begin("taken.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}],
  window: {tumbling: 1m}, emit: {from: every-region, sinks: [{kafka: {topic: taken, `+fields+`,
    columns: {until: {from: window_end, type: timestamp(3)}, k: `+typ+`, n: int}}}]}}`), stored)
	succeeds(t.T, err)
	return emit.Spec{Deployment: "test", Stage: p.Last(), Epoch: 3, Sinks: p.Emit.Sinks}
}

func asJava(string) int32 { return log.AnyPartition }

func asLibrdkafka(key string) int32 {
	return int32(crc32.ChecksumIEEE([]byte(key)) % takeoverPartitions)
}

// writeOld writes the value "old" for each key, as another engine would.
func (t takeover) writeOld(partition func(key string) int32, keys ...string) {
	w, err := t.k.cluster.Transact(t.Context(), "other", t.k.logger)
	succeeds(t.T, err)
	defer w.Close()
	succeeds(t.T, w.Write(t.Context(), lists.Map(keys, func(key string) log.Message {
		return log.Message{Topic: "taken", Partition: partition(key), Key: []byte(key), Value: []byte("old")}
	})))
	succeeds(t.T, w.Commit(t.Context(), log.Cursor{Topic: "taken"}))
}

func (t takeover) send(s emit.Spec, rows ...rows.Row) {
	t.Helper()
	succeeds(t.T, emittest.Send(t, t.k, s, "1", rows...))
}

// left counts what compaction leaves.
type left struct{ old, own, tombstones int }

func (t takeover) leaves(want left) {
	t.Helper()
	var got left
	var keys []string
	succeeds(t.T, (&stored.Topic{Cluster: t.k.cluster, Name: "taken"}).LastRecords(t.Context(), maxLastKeys, func(_ int32, r *log.Record) error {
		keys = append(keys, string(r.Key))
		switch string(r.Value) {
		case "":
			got.tombstones++
		case "old":
			got.old++
		default:
			got.own++
		}
		return nil
	}))
	if got != want {
		t.Errorf("compaction leaves %+v, want %+v: %q", got, want, keys)
	}
}

func jsonKey(k string) string { return `{"until":"2024-01-01T23:51:00","k":` + k + `}` }

func rowOf(k crdt.Value) rows.Row { return emittest.Typed(0, 1, k, crdt.Int(1)) }

const (
	// otherKeySchema has another name, order and union than the sink's own, and otherKey is x by it, with the id 1.
	otherKeySchema = `{"type":"record","name":"Other","fields":[{"name":"k","type":["string","null"]},{"name":"until","type":{"type":"long","logicalType":"timestamp-millis"}}]}`
	otherKey       = "\x00\x00\x00\x00\x01\x00\x02x\xc0\xca\x80\xf7\x98\x63"
)

// otherKeys are keys as other engines write them.
var otherKeys = []struct {
	name, typ, format, written string
	value                      crdt.Value
}{
	{"escapes", "text", "json", jsonKey(`"é\uD83C\uDF0A\u001B\n\\"`), crdt.Text("é🌊\x1b\n\\")},
	{"a round decimal", "'decimal(12,2)'", "json", jsonKey("-1.2E+3"), crdt.Int(-1200)},
	{"a fraction", "'decimal(12,3)'", "json", jsonKey("0.05"), crdt.Float(0.05)},
	{"a tiny decimal", "'decimal(12,9)'", "json", jsonKey("2.5E-7"), crdt.Float(2.5e-7)},
	{"a double", "double", "json", jsonKey("3.0E9"), crdt.Int(3e9)},
	{"an array", "{type: array, of: 'decimal(4,2)'}", "json", jsonKey("[0,7,1.5]"), crdt.ListOf(crdt.Int(0), crdt.Int(7), crdt.Float(1.5))},
	{"null", "text", "json", `{"until":"2024-01-01T23:51:00"}`, crdt.Null()},
	{"sorted fields", "text", "json", `{"k":"x","until":"2024-01-01T23:51:00"}`, crdt.Text("x")},
	{"a schema", "text", "avro", otherKey, crdt.Text("x")},
}

func (t takeover) registerOtherSchema() {
	s, err := sinks.ParseAvro(otherKeySchema)
	succeeds(t.T, err)
	_, err = t.k.Registry.Register(t.Context(), "other", s)
	succeeds(t.T, err)
}

func TestKeysKeepTheBytesOfTheEarlierWriter(t *testing.T) {
	for _, c := range otherKeys {
		t.Run(c.name, func(t *testing.T) {
			topic := newTakeover(t)
			topic.registerOtherSchema()
			topic.writeOld(asJava, c.written)
			s := topic.spec(inheriting, c.typ, "form: upsert, key_format: "+c.format)
			for range 2 { // the second outlet goes by the record of the first
				topic.send(s, rowOf(c.value))
				topic.leaves(left{own: 1})
			}
			emittest.Compare(t, topic.k, s, emittest.Verdicts{Equal: 1}, rowOf(c.value))
		})
	}
}

func TestARepairDeletesAKeyWithOtherBytes(t *testing.T) {
	for _, c := range otherKeys {
		t.Run(c.name, func(t *testing.T) {
			topic := newTakeover(t)
			topic.registerOtherSchema()
			topic.writeOld(asJava, c.written, "no key of the job")
			s := topic.spec(hashing, c.typ, "form: upsert, key_format: "+c.format)
			topic.send(s, rowOf(c.value))
			emittest.Compare(t, topic.k, s, emittest.Verdicts{Different: 1}, rowOf(c.value))
			topic.send(s, rowOf(c.value))
			topic.leaves(left{old: 1, own: 1, tombstones: 1})
			emittest.Compare(t, topic.k, s, emittest.Verdicts{Equal: 1}, rowOf(c.value))
		})
	}
}

// movingKeys returns rows that the two partitioners place differently, and their keys.
func movingKeys(n int) (rows []rows.Row, keys []string) {
	for k := "x"; len(rows) < n; k += "x" {
		if key := jsonKey(`"` + k + `"`); partitionOf(sinks.Murmur2, []byte(key), takeoverPartitions) != asLibrdkafka(key) {
			rows = append(rows, version(k, 1))
			keys = append(keys, key)
		}
	}
	return rows, keys
}

func TestKeysKeepThePartitionsOfTheEarlierWriter(t *testing.T) {
	rows, keys := movingKeys(6)
	for _, form := range []string{"upsert", "append"} {
		for _, partition := range []func(string) int32{asJava, asLibrdkafka} {
			topic := newTakeover(t)
			topic.writeOld(partition, keys...)
			s := topic.spec(inheriting, "text", "key: [until, k], form: "+form)
			topic.send(s, rows[0])
			topic.send(s, rows[1:]...)
			topic.leaves(left{own: 6})
		}
	}
}

func TestARepairDeletesAKeyInAnotherPartition(t *testing.T) {
	rows, keys := movingKeys(3)
	topic := newTakeover(t)
	topic.writeOld(asLibrdkafka, keys...)
	topic.send(topic.spec(hashing, "text", "form: upsert"), rows[0], retracted(rows[1]))

	s := topic.spec(inheriting, "text", "form: upsert")
	emittest.Compare(t, topic.k, s, emittest.Verdicts{Different: 1, Stale: 1}, rows[0])
	topic.send(s, rows[0], retracted(rows[1]))
	topic.leaves(left{old: 1, own: 1, tombstones: 3}) // the job has never had the third key
	emittest.Compare(t, topic.k, s, emittest.Verdicts{Equal: 1}, rows[0])
}

func TestTheTombstoneOfAStrayIsMarkedAndDatedBeforeItsRow(t *testing.T) {
	rows, keys := movingKeys(1)
	topic := newTakeover(t)
	topic.writeOld(asLibrdkafka, keys...)
	s := topic.spec(hashing, "text", "form: upsert")
	emittest.Compare(t, topic.k, s, emittest.Verdicts{Missing: 1}, rows...)
	topic.send(s, rows...)
	byMark := map[bool]int64{}
	succeeds(t, (&stored.Topic{Cluster: topic.k.cluster, Name: "taken"}).LastRecords(t.Context(), maxLastKeys, func(_ int32, r *log.Record) error {
		_, moved := headerOf(r, movedHeader)
		byMark[moved] = r.Timestamp
		return nil
	}))
	if len(byMark) != 2 || byMark[true] >= byMark[false] {
		t.Errorf("the tombstone has the time %d, and its row %d", byMark[true], byMark[false])
	}
}

func TestTheKeysOfAnEarlierBuildGoBeforeASinksFields(t *testing.T) {
	rows, _ := movingKeys(3)
	for keyFormat, fields := range map[string]string{"json": "key_json_style: sorted", "avro": "key_avro_schema: '" + otherKeySchema + "'"} {
		topic := newTakeover(t)
		upserts := "form: upsert, key_format: " + keyFormat
		topic.send(topic.spec(hashing, "text", upserts), rows...)
		topic.send(topic.spec(inheriting, "text", upserts+", partitioner: crc32, "+fields), rows...)
		topic.leaves(left{own: 3})
	}
}

func TestAnEmptyTopicGetsWhatTheSinksFieldsSay(t *testing.T) {
	const until = `"until":"2024-01-01T23:51:00"`
	for fields, want := range map[string]string{
		"form: append, partitioner: first, json_style: 'omit_nulls, sorted'":                                            `0  {"k":"x",` + until + `}`,
		"form: upsert, partitioner: crc32, omit_key: true, key_format: avro, key_avro_schema: '" + otherKeySchema + "'": fmt.Sprint(asLibrdkafka(otherKey), " ", otherKey, ` {"n":null}`),
	} {
		topic := newTakeover(t)
		topic.send(topic.spec(inheriting, "text", fields), emittest.Typed(0, 1, crdt.Text("x"), crdt.Null()))
		var got []string
		succeeds(t, (&stored.Topic{Cluster: topic.k.cluster, Name: "taken"}).FirstRecords(t.Context(), 2, func(partition int32, r *log.Record) error {
			got = append(got, fmt.Sprintf("%d %s %s", partition, r.Key, r.Value))
			return nil
		}))
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s: the records are %q, want %q", fields, got, want)
		}
	}
}

func TestARepairAppendsNoRowThatCompactionHasReplaced(t *testing.T) {
	inWindow := func(n int64, k string) rows.Row {
		row := version(k, 1)
		row.Start += n * 60_000
		row.End += n * 60_000
		return row
	}
	for fields, want := range map[string]emittest.Verdicts{
		"key: [k]":                   {Equal: 1, Excused: 1, Missing: 2},
		"key: [k], key_format: avro": {Equal: 1, Excused: 1, Missing: 2},
		"key: [n]":                   {Equal: 1, Excused: 2, Missing: 1},
	} {
		topic := newTakeover(t)
		s := topic.spec(inheriting, "text", "form: append, "+fields)
		topic.send(s, inWindow(1, "x"))
		emittest.Compare(t, topic.k, s, want, inWindow(0, "x"), inWindow(1, "x"), inWindow(1, "y"), inWindow(2, "x"))
	}
}

func TestMurmur2IsThatOfKafkasClients(t *testing.T) {
	const partitions = 1_000_003
	theirs := kgo.StickyKeyPartitioner(nil).ForTopic("out")
	for n := range 20 {
		key := []byte(strings.Repeat("\xf1k\x00", 7)[:n])
		if got, want := partitionOf(sinks.Murmur2, key, partitions), theirs.Partition(&kgo.Record{Key: key}, partitions); int(got) != want {
			t.Errorf("%q goes to partition %d, want %d", key, got, want)
		}
	}
}
