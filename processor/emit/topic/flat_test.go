package topic

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// flat returns the spec of counts by k, whose topic has some more fields.
func flat(t testing.TB, fields string) emit.Spec {
	j, err := job.LoadJob("flat.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts, key: {k: string(k)}, aggregates: {n: count()}}],
  window: {tumbling: 1m}, emit: {from: every-region, sinks: [{kafka: {topic: out, `+fields+`}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	return emit.Spec{Deployment: "test", Stage: j.Last(), Epoch: 3, Sinks: j.Emit.Sinks}
}

const endAndCount = "columns: {until: {from: window_end, type: timestamp(3)}, k: text not null, n: int}"

func version(k string, n int64) rows.Row {
	return emittest.Typed(0, uint64(n), crdt.Text(k), crdt.Int(n))
}

func retracted(row rows.Row) rows.Row {
	row.Hidden = true
	row.Values = nil
	return row
}

// These bytes never change: topics compare keys by them, and repairs read the headers of earlier builds.
func TestFlatRecordsHaveTheirColumnsAndNothingElse(t *testing.T) {
	const (
		key     = `{"until":"2024-01-01T23:51:00","k":"x"}`
		value   = `{"until":"2024-01-01T23:51:00","k":"x","n":2}`
		avro    = "\x02\xc0\xca\x80\xf7\x98\x63\x02x"
		headers = " epoch=3 revision=2 complete=true row=gKH59phjwMqA95hjBXgAAQ"
		deleted = " tombstone epoch=3 revision=3 complete=false row=gKH59phjwMqA95hjBXgAAQ"
	)
	for fields, want := range map[string][]string{
		"form: append": {" " + value + headers},
		"form: append, key: [n], key_format: raw":    {"\x00\x00\x00\x02 " + value + headers},
		"form: append, key: [until], key_times: sql": {`{"until":"2024-01-01 23:51:00"} ` + value + headers},
		"form: upsert":               {key + " " + value + headers, key + deleted},
		"form: upsert, format: avro": {"\x00\x00\x00\x00\x01" + avro + " \x00\x00\x00\x00\x02" + avro + "\x02\x04" + headers, "\x00\x00\x00\x00\x01" + avro + deleted},
	} {
		k, _ := newKafka(t)
		withRegistry(t, k)
		s := flat(t, fields+", "+endAndCount)
		succeeds(t, emittest.Send(t, k, s, "1", version("x", 2), retracted(version("x", 3))))
		succeeds(t, emittest.Send(t, k, s, "2", emit.NewSweep(s.Stage, 0, 1, 4)))
		var got []string
		succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: "out"}).Records(t.Context(), func(r *log.Record) error {
			line := fmt.Sprintf("%s %s", r.Key, r.Value)
			if r.Value == nil {
				line += "tombstone"
			}
			for _, h := range r.Headers[2:] {
				line += fmt.Sprintf(" %s=%s", h.Key, h.Value)
			}
			got = append(got, line)
			return nil
		}))
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n%q, want\n%q", fields, got, want)
		}
		succeeds(t, emittest.Send(t, k, s, "3", version("x", 5)))
		emittest.Compare(t, k, s, emittest.Verdicts{Equal: 1}, version("x", 5))
	}
}

func TestAnEmptyKeyOrValueIsNotNullInANewArena(t *testing.T) {
	var a arena
	if a.keep(a.free()) == nil {
		t.Error("an empty text has become null")
	}
}

func TestAColumnCanBeTheTimestampOfItsRecord(t *testing.T) {
	k, _ := newKafka(t)
	s := flat(t, "form: append, timestamp: until, "+endAndCount)
	row := version("x", 2)
	succeeds(t, emittest.Send(t, k, s, "1", row))
	var got []string
	succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: "out"}).Records(t.Context(), func(r *log.Record) error {
		got = append(got, fmt.Sprintf("%d %s", r.Timestamp, r.Value))
		return nil
	}))
	if want := fmt.Sprint(row.End, ` {"k":"x","n":2}`); !slices.Equal(got, []string{want}) {
		t.Errorf("%q, want %s", got, want)
	}
	emittest.Compare(t, k, s, emittest.Verdicts{Equal: 1}, row)

	target, err := k.Read(t.Context(), s)
	succeeds(t, err)
	defer target.Close()
	var held int64
	succeeds(t, target.Scan(t.Context(), crdt.MinTime, func(h *emit.Held) error {
		held = h.Timestamp
		return nil
	}))
	expected, err := target.Expect(t.Context(), []rows.Row{row})
	succeeds(t, err)
	if held != row.End || expected[0].Timestamp != row.End {
		t.Errorf("the timestamp is read back as %d and expected as %d, want %d", held, expected[0].Timestamp, row.End)
	}
}

// Otherwise every repair would write all rows again.
func TestNoTimestampIsExpectedOfAnUpsertTopicWhoseBrokerReplacesIt(t *testing.T) {
	k, _ := newKafka(t)
	_, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), "stamped", 1, 1, map[string]string{"message.timestamp.type": "LogAppendTime"})
	succeeds(t, err)
	s := flat(t, "form: upsert, timestamp: until, "+endAndCount)
	sink := s.Sinks[0].(sinks.KafkaSink)
	sink.Topic = "stamped"
	s.Sinks = []sinks.Sink{sink}
	target, err := k.Read(t.Context(), s)
	succeeds(t, err)
	defer target.Close()
	expected, err := target.Expect(t.Context(), []rows.Row{version("x", 2)})
	succeeds(t, err)
	if expected[0].Sum == 0 || expected[0].Timestamp != 0 {
		t.Errorf("it expects %+v, want a sum and no timestamp", expected[0])
	}
}

func TestARepairOfUpsertsGoesByTheLastRecordOfEachKey(t *testing.T) {
	for _, format := range []string{"json", "avro"} {
		k, addrs := newKafka(t)
		withRegistry(t, k)
		fields := "form: upsert, key_format: json, format: " + format + ", " + endAndCount
		s := flat(t, fields)
		rows := []rows.Row{version("equal", 5), version("set back", 5), version("deleted", 5), version("overwritten", 5)}
		succeeds(t, emittest.Send(t, k, s, "1", rows...))
		emittest.Compare(t, k, s, emittest.Verdicts{Equal: 4}, rows...)
		emittest.Compare(t, k, flat(t, strings.Replace(fields, "n: int", "m: {from: n, type: int}", 1)), emittest.Verdicts{Different: 4}, rows...)
		emittest.Compare(t, k, flat(t, fields+", key: [k, until]"), emittest.Verdicts{Different: 4}, rows...)

		// A region from old disks writes lower ranks.
		succeeds(t, emittest.Send(t, k, s, "2", version("set back", 2), retracted(version("deleted", 2)), version("stale", 1)))
		other, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic("out"))
		succeeds(t, err)
		defer other.Close()
		succeeds(t, other.ProduceSync(t.Context(), kgo.KeyStringRecord(`{"until":"2024-01-01T23:51:00","k":"overwritten"}`, "{}"), kgo.KeyStringRecord("theirs", "{}")).FirstErr())
		emittest.Compare(t, k, s, emittest.Verdicts{Equal: 1, Different: 1, Missing: 2, Stale: 1}, rows...)
	}
}

func TestTheLastRecordsAreFoundWithFewKeysInMemory(t *testing.T) {
	k, _ := newKafka(t)
	var rows []rows.Row
	for i := range 60 {
		rows = append(rows, version(fmt.Sprint(i%20), int64(i/20)))
	}
	succeeds(t, emittest.Send(t, k, flat(t, "form: upsert, omit_key: true"), "1", rows...))
	var got string
	succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: "out"}).LastRecords(t.Context(), 4, func(_ int32, r *log.Record) error {
		got += string(r.Value)
		return nil
	}))
	if got != strings.Repeat(`{"n":2}`, 20) {
		t.Error(got)
	}
}

func TestARowThatItsColumnsCantHoldIsPutAside(t *testing.T) {
	for form, want := range map[string]emittest.Verdicts{
		"upsert": {Equal: 1, Excused: 2}, // the earlier version is deleted
		"append": {Equal: 1, Excused: 1, Different: 1},
	} {
		k, _ := newKafka(t)
		withRegistry(t, k)
		s := flat(t, "form: "+form+", format: avro, "+endAndCount)
		rows := []rows.Row{version("x", 1<<31), emittest.Typed(0, 1, crdt.Null(), crdt.Int(1)), version("y", 1)}
		succeeds(t, emittest.Send(t, k, s, "1", version("x", 1)))
		succeeds(t, emittest.Send(t, k, s, "2", rows...))
		emittest.Compare(t, k, s, want, rows...)
		var aside string
		succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: rejectedTopic}).Records(t.Context(), func(r *log.Record) error {
			aside += fmt.Sprintf("%s %s\n", r.Value, r.Headers)
			return nil
		}))
		for _, part := range []string{`"n":2147483648`, "{topic out} {reason the column n int can't hold 2147483648}", "k text not null can't hold null"} {
			if strings.Count(aside, part) != 1 {
				t.Errorf("%s: want %s once in\n%s", form, part, aside)
			}
		}
		if n := emittest.Rejected(t, k.Rejects, s); n != 2 {
			t.Errorf("%s: %d rows are counted", form, n)
		}
	}
}

func TestARowThatCantBePutAsideStopsTheTopic(t *testing.T) {
	k, _ := newKafka(t)
	k.cluster = struct{ log.Cluster }{k.cluster} // which creates no topics
	withRegistry(t, k)
	s := flat(t, "form: upsert, format: avro, "+endAndCount)
	keyless := emittest.Typed(0, 1, crdt.Null(), crdt.Int(1))
	for want, row := range map[string]rows.Row{"n int can't hold 2147483648": version("x", 1<<31), "k text not null can't hold null": keyless} {
		if err := emittest.Send(t, k, s, "1", row); !errors.Is(err, emit.ErrShape) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	succeeds(t, emittest.Send(t, k, s, "1", retracted(keyless))) // as when the job is corrected
}

func FuzzTheNameOfAFlatRow(f *testing.F) {
	target := flatTarget{rows: &flatRows{namer: flat(f, "form: append").Namer(nil)}}
	appendName := target.rows.appendName
	f.Add(appendName(nil, new(version("x", 1))))
	f.Fuzz(func(t *testing.T, text []byte) {
		var row, again rows.Row
		if !target.readName(text, &row) {
			return
		}
		if want := fmt.Sprint(row); !target.readName(appendName(nil, row.Clone()), &again) || fmt.Sprint(again) != want {
			t.Errorf("%v comes back as %v", want, again)
		}
	})
}
