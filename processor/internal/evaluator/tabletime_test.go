package evaluator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
)

const timedUpserts = "format: json, envelope: upsert, time: {field: at, unit: ms}, key: [id]"

func rowAt(id, at, n int) log.Record {
	return enginetest.LoggedAt(9000, id, fmt.Sprintf(`{"at":%d,"n":%d}`, at, n))
}

// lookedUp returns n of row 1 as of each second from 1 to 6, under the rules of a format.
func lookedUp(t *testing.T, inForce uint32, table string, records ...log.Record) string {
	j, err := job.Load("t", []byte(`{name: t, retention: 1h, join: {type: left, lookup: r}, select: {n: r.n}, sources: [
		{as: e, topic: e, format: json, time: {field: ts, unit: s}, key: [id]}, {as: r, topic: t, table: true, `+table+`}]}`), migratetest.PinsAt(inForce))
	v := &enginetest.Versions{T: t, Job: j}
	v.Check(err)
	var events []log.Record
	for second := 1; second <= 6; second++ {
		events = append(events, enginetest.Upsert("", fmt.Sprintf(`{"id":1,"ts":%d}`, second)))
	}
	v.Read("a", events...)
	v.Input = 1
	v.Read("a", records...).Rewind()
	var got []string
	reader := join.NewReader(j.First(), func() ([]rows.Cursor, error) { return []rows.Cursor{new(*v)}, nil }, nil)
	v.Check(reader.Rows(rows.Everything(), func(r *rows.Row) error {
		got = append(got, string(r.Values[0].AppendJSON(nil)))
		return nil
	}))
	return strings.ReplaceAll(strings.Join(got, ""), "null", "-")
}

func TestAVersionHoldsFromItsOwnTimeAndADeleteIsNeverBackdated(t *testing.T) {
	const flagged, row = timedUpserts + `, not_null: [n], where: '__deleted != "true"'`, `{"id":1,"at":1000,"n":4,"__deleted":"false"}`
	for _, c := range []struct {
		name, table  string
		records      []log.Record
		want, pinned string // pinned is what a job of the first rules keeps
	}{
		{"loaded by key", timedUpserts, []log.Record{rowAt(0, 5000, 9), rowAt(1, 2000, 1), rowAt(0, 6000, 9), rowAt(1, 3000, 2)}, "-12222", "----12"},
		{"a clock steps back", timedUpserts, []log.Record{rowAt(1, 1000, 1), rowAt(1, 4000, 2), rowAt(1, 3000, 3), rowAt(1, 6000, 4)}, "113334", "111334"},
		{"a tombstone", timedUpserts, []log.Record{rowAt(1, 1000, 4), enginetest.LoggedAt(4000, 1, "")}, "444---", "------"},
		{"a tombstone from a slow clock", timedUpserts, []log.Record{rowAt(1, 3000, 4), enginetest.LoggedAt(2000, 1, "")}, "------", "------"},
		{"made again", timedUpserts, []log.Record{rowAt(1, 1000, 4), enginetest.LoggedAt(5000, 1, ""), rowAt(1, 3000, 5)}, "445555", "--5555"},
		{"flagged without a time", flagged, []log.Record{enginetest.LoggedAt(0, 1, row), enginetest.LoggedAt(4000, 1, `{"__deleted":"true"}`)}, "444---", "444444"},
		{"flagged with the old time", flagged, []log.Record{enginetest.LoggedAt(0, 1, row), enginetest.LoggedAt(4000, 1, `{"at":1000,"n":4,"__deleted":"true"}`)}, "444---", "------"},
		{"flagged with a new time", flagged, []log.Record{enginetest.LoggedAt(0, 1, row), enginetest.LoggedAt(9000, 1, `{"at":3000,"n":4,"__deleted":"true"}`)}, "44----", "44----"},
		{"the whole row before", strings.Replace(timedUpserts, "upsert", "debezium", 1),
			[]log.Record{change("c", 1000, "null", row), change("d", 5000, row, "null")}, "4444--", "------"},
	} {
		for inForce, want := range map[uint32]string{13: c.want, 12: c.pinned} {
			if got := lookedUp(t, inForce, c.table, c.records...); got != want {
				t.Errorf("%s, in format %d: %s, want %s", c.name, inForce, got, want)
			}
		}
	}
}

func TestOnlyTheFirstSnapshotHoldsFromTheBeginning(t *testing.T) {
	const table = "format: json, envelope: debezium, key: [id]"
	of := func(op string, time, id, n int) log.Record {
		row := fmt.Sprintf(`{"id":%d,"n":%d,"at":%d}`, id, n, time)
		r := change(op, time, row, row)
		r.Timestamp = 9000
		return r
	}
	for _, c := range []struct {
		name, table string
		records     []log.Record
		want        string
	}{
		{"a snapshot, and an update", table, []log.Record{of("r", 3000, 0, 9), of("r", 3000, 1, 1), of("u", 5000, 1, 2)}, "111122"},
		{"an update that was committed during the snapshot", table, []log.Record{of("r", 5000, 1, 1), of("u", 3000, 1, 2)}, "112222"},
		{"a second snapshot", table, []log.Record{of("r", 2000, 1, 1), of("u", 3000, 1, 2), of("r", 5000, 1, 3)}, "112233"},
		{"a row from after the first", table, []log.Record{of("r", 2000, 0, 9), of("c", 3000, 1, 2), of("r", 5000, 1, 3)}, "--2233"},
		{"a delete and its tombstone", table, []log.Record{of("r", 2000, 1, 1), of("d", 4000, 1, 1), enginetest.LoggedAt(9000, 1, ""), of("c", 6000, 1, 2)}, "111--2"},
		{"a time of the row", table + ", time: {field: at, unit: ms}", []log.Record{of("r", 3000, 1, 1)}, "--1111"},
	} {
		if got := lookedUp(t, format.Newest, c.table, c.records...); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestBetweenSourcesOnlyTheTimesOfTheRowItselfCount(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, timedUpserts)}
	v.Read("a", rowAt(0, 8000, 0), rowAt(1, 1000, 1), rowAt(2, 2000, 2))
	v.Read("b", enginetest.LoggedAt(3000, 2, ""), rowAt(1, 2000, 7)).Want("0=0 1=7 2=-")
}

func TestARecordWithoutItsPrimaryKeyIsInvalid(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.ParseJob(t, "{name: t, nulls: sql, select: {n: n}, sources: [{topic: t, table: true, format: json, envelope: upsert, key: [id]}]}")}
	const why = "invalid the primary key id is null or absent"
	v.Read("a", enginetest.Upsert("", `{"id":1,"n":1}`), enginetest.Upsert("", `{"id":null,"n":2}`), enginetest.Upsert(`{"ID":3}`, `{"n":3}`), enginetest.Upsert(`{"ID":1}`, "")).Want("1=1", why, why, why)
}

func TestConnectsWrapperIsTakenOffTheValuesOfUpserts(t *testing.T) {
	const cents = `{"type":"struct","fields":[{"field":"n","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}`
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: upsert, key: [id]")}
	v.Read("a", enginetest.LoggedAt(1, 1, `{"schema":`+cents+`,"payload":{"n":"ew=="}}`), enginetest.Upsert("", `{"schema":null,"payload":{"id":2,"n":2}}`),
		enginetest.LoggedAt(1, 3, `{"n":3}`), enginetest.LoggedAt(1, 3, `{"schema":`+cents+`,"payload":null}`),
		enginetest.LoggedAt(1, 4, `{"n":4,"schema":{},"payload":{"n":9}}`), enginetest.LoggedAt(1, 5, `{"payload":{"n":9}}`),
	).Want("1=1.23 2=2 3=- 4=4 5=null")
}

func TestATombstoneDeletesFromATableInAvroWhateverItsKeyIsWrittenIn(t *testing.T) {
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: avro, envelope: debezium, time: {field: n, unit: ms}, key: [id]")}
	const row = `{"type":"record","name":"V","fields":[{"name":"id","type":"long"},{"name":"n","type":"int"}]}`
	v.Register(schema.Avro, enginetest.AvroOf(`{"name":"op","type":"string"},{"name":"after","type":`+row+`}`), enginetest.AvroOf(`{"name":"id","type":"long"}`))
	made := func(id int) log.Record {
		return log.Record{Value: v.Written(1, fmt.Sprintf(`{"op":"c","after":{"id":%d,"n":7}}`, id))}
	}
	v.Read("a", made(1), made(2), made(3), log.Record{Key: v.Written(2, `{"id":1}`)}, enginetest.Upsert(`{"id":2}`, "")).Want("1=- 2=- 3=7")
}

func TestWhatDebeziumWritesInPlaceOfValuesIsNamed(t *testing.T) {
	const placeholder = `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`
	j, err := job.Load("t", []byte("{name: t, sources: [{topic: t, table: true, "+debeziumTable+"format: json}], select: {n: n}}"), migratetest.PinsAt(17))
	v := &enginetest.Versions{T: t, Job: j}
	v.Check(err)
	v.Read("a", change("u", 1, "null", `{"id":1,"n":`+placeholder+`}`), change("c", 1, "null", `"{\"id\":2}"`))
	v.Want("", "invalid n has Debezium's placeholder", "invalid after is a text, as Debezium writes it for MongoDB")
}

func TestOfUpsertsWithRevisionsTheLastInThePartitionCountsAfterItsClockSteppedBack(t *testing.T) {
	var records []log.Record
	for i, timestamp := range []int64{600_000, 1000, 2000, 3000} {
		r := enginetest.LoggedAt(timestamp, 1, fmt.Sprintf(`{"id":1,"n":%d}`, i))
		if i > 0 { // the writer has learned of its reader
			r.Headers = []crdt.Header{{Key: rowheader.Series, Value: []byte("a")}, {Key: rowheader.Revision, Value: fmt.Append(nil, i)}}
		}
		records = append(records, r)
	}
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "format: json, envelope: upsert, key: [id], time: $timestamp")}
	v.Read("a", records...).Want("1=3")
}
