package evaluator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
)

const debeziumTable = "envelope: debezium, time: {field: $envelope.source.ts_ms, unit: ms}, key: [id], "

func changeOf(op string, time int, before, after string) string {
	return fmt.Sprintf(`{"op":%q,"before":%s,"after":%s,"source":{"ts_ms":%d}}`, op, before, after, time)
}

func change(op string, time int, before, after string) log.Record {
	return log.Record{Value: []byte(changeOf(op, time, before, after)), Timestamp: log.NoTimestamp}
}

func TestATableFollowsDebeziumsChangesInEveryFormat(t *testing.T) {
	const row = `{"type":"record","name":"V","fields":[{"name":"id","type":"long"},{"name":"n","type":["null","int"]}]}`
	avro := enginetest.AvroOf(`{"name":"op","type":"string"},{"name":"before","type":["null",` + row + `]},{"name":"after","type":["null","V"]},` +
		`{"name":"source","type":{"type":"record","name":"S","fields":[{"name":"ts_ms","type":"long"}]}}`)
	const proto = `syntax = "proto3"; message E { V before = 1; V after = 2; S source = 3; string op = 4; }
		message V { int64 id = 1; optional int32 n = 2; } message S { int64 ts_ms = 1; }`
	for _, format := range []string{"json", "avro", "protobuf"} {
		t.Run(format, func(t *testing.T) {
			v, id := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: "+format)}, int32(1)
			switch format {
			case "avro":
				v.Register(schema.Avro, avro)
			case "protobuf":
				v.Register(schema.Protobuf, proto)
			default:
				id = 0
			}
			of := func(op, before, after string) log.Record {
				return log.Record{Value: v.Written(id, changeOf(op, 5, before, after)), Timestamp: log.NoTimestamp}
			}
			v.Read("a", of("r", `null`, `{"id":0,"n":7}`), of("r", `null`, `{"id":1,"n":100}`), of("c", `null`, `{"id":2,"n":40}`),
				of("u", `null`, `{"id":1,"n":130}`), // as with PostgreSQL's default replica identity
				of("d", `{"id":2,"n":null}`, `null`), log.Record{},
				of("c", `null`, `{"id":3,"n":1}`), of("u", `{"id":3,"n":1}`, `{"id":4,"n":2}`), of("u", `{"id":4,"n":2}`, `{"id":4,"n":3}`),
				of("t", `null`, `null`), of("m", `null`, `null`),
			).Want("0=7 1=130 2=- 3=- 4=3", "filtered", "invalid the source table was truncated, and the change has neither", "filtered")
		})
	}
}

func TestATombstoneOfDebeziumDeletesTheRowThatItsKeyNames(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: json")}
	v.Read("a", change("c", 5, `null`, `{"id":1,"n":1}`), change("c", 6, `null`, `{"id":2,"n":2}`), change("c", 7, `null`, `{"id":3,"n":3}`),
		log.Record{Key: []byte(`{"id":1}`)}, log.Record{Key: []byte(`{"schema":{},"payload":{"id":2}}`), Value: []byte("null")},
		log.Record{Key: []byte(`{"other":3}`)}, log.Record{Key: []byte(`Struct{id=3}`)},
	).Want("1=- 2=- 3=3", "filtered", "filtered")
}

func TestAnUpdateThatWhereRejectsDeletesItsRow(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: json, where: 'n < 10'")}
	v.Read("a", change("c", 1, `null`, `{"id":1,"n":1}`), change("u", 2, `null`, `{"id":1,"n":10}`),
		change("c", 3, `null`, `{"id":2,"n":10}`), change("u", 4, `null`, `{"id":2,"n":2}`),
		change("c", 5, `null`, `{"id":3,"n":3}`), change("u", 6, `null`, `{"id":3,"n":{}}`), change("d", 7, `{"id":null}`, `null`),
	).Want("1=- 2=2 3=3", "invalid", "invalid id is null or absent")
}

func TestTheLogsOrderWinsInAPartitionAndTimeBetweenThem(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, debeziumTable+"format: json")}
	v.Read("a", change("c", 9000, `null`, `{"id":1,"n":1}`), change("u", 5, `null`, `{"id":1,"n":2}`), // a clock steps back
		change("c", 9000, `null`, `{"id":2,"n":1}`), change("c", 9000, `null`, `{"id":3,"n":1}`),
		log.Record{Value: []byte(`{"op":"d","before":{"id":3}}`)})
	v.Read("b", change("c", 8999, `null`, `{"id":1,"n":8}`), change("c", 8999, `null`, `{"id":3,"n":8}`), change("u", 9001, `null`, `{"id":2,"n":9}`))
	v.Want("1=2 2=9 3=-")
}

func TestALookupKeepsAVersionForEachKeyAndTime(t *testing.T) {
	v := &enginetest.Versions{T: t, Input: 1, Job: enginetest.ParseJob(t, `{name: t, start: 2030-01-01T00:00:00Z, retention: 1h, join: {lookup: r}, select: {n: r.n}, sources: [
		{as: e, topic: e, format: json, time: ts, key: [id]}, {as: r, topic: t, table: true, format: json, `+debeziumTable+`}]}`)}
	v.Read("a", change("c", 10, `null`, `{"id":1,"n":1}`), change("u", 20, `null`, `{"id":1,"n":2}`), change("u", 15, `null`, `{"id":1,"n":3}`),
		change("u", 30, `{"id":1}`, `{"id":2,"n":4}`))
	var got []string
	for v.Rewind(); v.Next(); {
		key, time, err := rows.CutVersionKey(v.Slot().Key)
		var cell record.Cell
		v.Check(err)
		v.Check(cell.Read(v.Cell()))
		id, _, _ := crdt.CutKey(key)
		values, _ := cell.AppendValues(nil)
		got = append(got, fmt.Sprintf("%d@%d%s%t", id.Int(), time, crdt.ListOf(values...).AppendJSON(nil), rows.Deletes(&cell)))
	}
	if want := "1@30[]true 1@20[2]false 1@20[3]false 1@15[3]false 1@10[1]false 2@30[4]false"; strings.Join(got, " ") != want {
		t.Errorf("%q, want %s", got, want)
	}
}

func TestAGlobalJoinPairsTheCurrentRowsOfTwoTables(t *testing.T) {
	const table = "table: true, format: json, envelope: upsert, key: [id]"
	v := &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, `{name: t, join: {type: full}, select: {l: l.n, r: r.n},
		sources: [{as: l, topic: l, `+table+`}, {as: r, topic: r, `+table+`}]}`)}
	v.Read("a", enginetest.Upsert(`{"id":1}`, `{"n":0}`), enginetest.Upsert(`{"id":1}`, `{"n":1}`), enginetest.Upsert(`{"id":2}`, `{"n":2}`), enginetest.Upsert(`{"id":3}`, ""))
	v.Input = 1
	v.Read("a", enginetest.Upsert(`{"id":1}`, `{"n":10}`), enginetest.Upsert(`{"id":2}`, `{"n":20}`), enginetest.Upsert(`{"id":2}`, ""), enginetest.Upsert(`{"id":3}`, `{"n":30}`))
	v.Rewind()
	var got []byte
	reader := join.NewReader(v.Job.First(), func() ([]rows.Cursor, error) { return []rows.Cursor{new(*v)}, nil }, nil)
	v.Check(reader.Rows(rows.Everything(), func(r *rows.Row) error { got = crdt.ListOf(r.Values...).AppendJSON(got); return nil }))
	if want := "[1,10][2,null][null,30]"; string(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestAnUpsertNamesItsRowByTheRecordsKey(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: upsert, where: 'id < 9', key: [id]")}
	v.Read("a", enginetest.Upsert(`{"id":1}`, `{"n":1}`), enginetest.Upsert(`{"id":1}`, `{"id":7,"n":2}`), enginetest.Upsert(`{"id":2}`, `{"n":1}`), enginetest.Upsert(`{"id":2}`, ""),
		enginetest.Upsert(`{"schema":{},"payload":{"id":3}}`, `{"n":3}`), enginetest.Upsert("", `{"id":4,"n":4}`), enginetest.Upsert(`five`, `{"n":5}`), enginetest.Upsert("", ""),
	).Want("1=2 2=- 3=3 4=4", "invalid decode the record's key", "invalid the field id of the key is absent")

	v = &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: upsert, key: {id: $key}")}
	v.Read("a", enginetest.Upsert("x", `{"n":1}`), enginetest.Upsert("y", `{"n":2}`), enginetest.Upsert("x", "")).Want(`"x"=- "y"=2`)

	v = &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: upsert, key_format: avro, key: [id]")}
	v.Register(schema.Avro, enginetest.AvroOf(`{"name":"id","type":"long"}`))
	key := func(id int) string { return string(v.Written(1, fmt.Sprintf(`{"id":%d}`, id))) }
	v.Read("a", enginetest.Upsert(key(1), `{"n":1}`), enginetest.Upsert(key(2), `{"n":2}`), enginetest.Upsert(key(1), "")).Want("1=- 2=2")
}

func TestAnotherJobsRowsGoByTheirRank(t *testing.T) {
	row := func(zone, hour, epoch int, rest string) log.Record {
		key := fmt.Sprintf(`{"zone":%d}`, zone)
		r := enginetest.Upsert(key, fmt.Sprintf(`{"window_start":"2026-03-01T%02d:00:00Z","window_end":"2026-03-01T%02d:00:00Z","key":%s,%s}`, hour, hour+1, key, rest))
		r.Headers = []crdt.Header{{Key: "epoch", Value: fmt.Append(nil, epoch)}}
		return r
	}
	for members, want := range map[string]string{"": "=- =1 =2 =3 =5", ", key: {zone: key.zone}": "1=1 1=2 2=3 3=- 4=5"} {
		v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: rows"+members)}
		v.Read("a", row(1, 9, 1, `"n":1,"revision":3,"complete":true`), row(1, 9, 1, `"n":9,"revision":3,"complete":false`),
			row(1, 10, 1, `"n":2,"revision":3,"complete":false`), row(1, 10, 1, `"n":9,"revision":2,"complete":true`),
			row(2, 9, 2, `"n":3,"revision":1,"complete":false`), row(3, 9, 1, `"revision":4,"retracted":true`),
			row(4, 9, 1, `"revision":4,"retracted":true`), row(4, 9, 1, `"n":5,"revision":5,"complete":true`),
			row(5, 9, 1, `"revision":9,"retracted":true,"shard":"3/8","sweep":"2026-03-01T09:00:00Z"`), row(6, 9, 1, `"n":9`))
		v.Read("b", row(2, 9, 1, `"n":9,"revision":70,"complete":true`), row(3, 9, 1, `"n":9,"revision":3,"complete":true`))
		v.Want(want, "invalid the record has no revision")
	}
}

func TestAnotherJobsRowsAreReadInAvroAndProtobufToo(t *testing.T) {
	writer := enginetest.ParseJob(t, "{name: w, window: {tumbling: 1s}, sources: [{topic: e, format: json, time: ts, key: [zone], aggregates: {n: count()}}]}")
	for name, format := range map[string]schema.Format{"avro": schema.Avro, "protobuf": schema.Protobuf} {
		v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "envelope: rows, format: "+name)}
		w, err := encode.NewRows(writer.Last(), format)
		v.Check(err)
		v.Schemas = enginetest.Numbered{w.Schema}
		row := func(end, n int64, retracted bool) log.Record {
			value, err := w.Append(schema.AppendHeader(nil, format, 1, []int{0}), &rows.Row{Start: end - 1000, End: end,
				KeyValues: []crdt.Value{crdt.Int(7)}, Values: []crdt.Value{crdt.Int(n)}, Revision: uint64(n), Hidden: retracted})
			v.Check(err)
			return log.Record{Key: []byte(`{"zone":7}`), Value: value}
		}
		v.Read("a", row(1000, 2, false), row(1000, 1, false), row(2000, 3, false), row(3000, 4, false), row(3000, 5, true)).Want("=- =2 =3")
	}
}

func TestAnotherJobsRowsInAFileHaveTheirKeyAndEpochInTheirValue(t *testing.T) {
	line := func(zone, epoch, n int) log.Record {
		return log.Record{Timestamp: log.NoTimestamp,
			Value: fmt.Appendf(nil, `{"window_start":null,"window_end":null,"key":{"zone":%d},"n":%d,"revision":1,"epoch":%d}`, zone, n, epoch)}
	}
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: rows")}
	v.Read("a", line(1, 2, 1), line(1, 1, 9), line(2, 1, 2)).Want("=1 =2")
}

func TestTheKeyOfAnotherJobsRowsIsOfWhatARetractionHas(t *testing.T) {
	_, err := job.LoadJob("t", []byte("{name: t, sources: [{topic: t, table: true, format: json, envelope: rows, key: [n]}], select: {n: n}}"))
	if err == nil || !strings.Contains(err.Error(), "reads n, which a retraction does not have") {
		t.Error(err)
	}
}

// BenchmarkVersions takes updates of 100,000 rows of a table.
func BenchmarkVersions(b *testing.B) {
	source := crdt.Source{Region: "a", Topic: "t"}
	p := enginetest.TableOf(b, debeziumTable+"format: json")
	feed := batcher.New(p, crdt.GenerationID{}, "a", 1)
	if _, err := feed.Add(source, input.DeclaredLayout(&p.First().Inputs[0]), []crdt.Point{crdt.FirstPoint(source, 0)}); err != nil {
		b.Fatal(err)
	}
	reader, _ := feed.Reader(source)
	records, offset := make([]log.Record, 100_000), int64(0)
	for i := range records {
		id := i * 7919 % len(records)
		records[i] = change("u", i, fmt.Sprintf(`{"id":%d,"n":1}`, id), fmt.Sprintf(`{"id":%d,"n":2}`, id))
	}
	for b.Loop() {
		for batch := range slices.Chunk(records, 1000) {
			for i := range batch {
				batch[i].Offset, offset = offset, offset+1
			}
			if err := reader.ReadAll(batch, func(*log.Record, outcome.Decision) {}); err != nil {
				b.Fatal(err)
			}
		}
		feed.Flush(0)
	}
	b.ReportMetric(float64(offset)/b.Elapsed().Seconds(), "versions/s")
}
