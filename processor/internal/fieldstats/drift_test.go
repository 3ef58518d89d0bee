package fieldstats_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/outcome"
)

// watched reads one source of a job that selects n.
type watched struct {
	enginetest.Versions
	reader     batcher.Reader
	fieldStats *fieldstats.Stats
	next       int64
}

func newWatched(t *testing.T, members string, avro ...string) *watched {
	w := &watched{Versions: enginetest.Versions{T: t, Job: enginetest.ParseJob(t, "{name: t, select: {n: n}, sources: [{topic: t, time: $timestamp, "+members+"}]}")}}
	w.Register(schema.Avro, avro...)
	stage, source := w.Job.First(), crdt.Source{Region: "a", Topic: "t"}
	layout := input.DeclaredLayout(&stage.Inputs[0])
	layout.Writers = w.Schemas
	feed := batcher.New(stage.Plan, crdt.GenerationID{}, "a", 1)
	_, err := feed.Add(source, layout, []crdt.Point{crdt.FirstPoint(source, 0)})
	w.Check(err)
	w.reader, err = feed.Reader(source)
	w.Check(err)
	w.fieldStats = w.reader.Observe()
	return w
}

// get reads a value several times. id is as for written.
func (w *watched) get(times int, id int32, value string) *watched {
	records := make([]log.Record, times)
	for i := range records {
		records[i] = log.Record{Offset: w.next, Timestamp: 1, Value: w.Written(id, value)}
		w.next++
	}
	w.Check(w.reader.ReadAll(records, func(r *log.Record, _ outcome.Decision) { w.fieldStats.Sample(r) }))
	return w
}

// says compares the beginning of what is reported.
func (w *watched) says(want string) *watched {
	w.T.Helper()
	var got string
	for _, c := range w.fieldStats.SchemaChanges() {
		got += c.What + c.Explain(fmt.Sprint(c.First))
	}
	if !strings.HasPrefix(got, want) || (want == "" && got != "") {
		w.T.Fatalf("after %d records it says %q, want %q", w.next, got, want)
	}
	return w
}

func TestAChangeOfPlainRecordsIsNoticed(t *testing.T) {
	const gone, unfit = "the field n of t has disappeared from the records: since ", "the field n of t no longer has a type that fits the job: since 50"
	newWatched(t, "format: json").get(5, 0, `{"n":1}`).get(5, 0, `{"m":1}`).says(gone+`5 (they have "m" now)`).get(1, 0, `{"n":1}`).says("")
	newWatched(t, "format: json").get(500, 0, `{"n":1}`).get(10, 0, `{}`).says("").get(10, 0, `{}`).says(gone + "500.")
	newWatched(t, "format: json").get(5000, 0, `{}`).get(1000, 0, `{"n":1}`).says("").get(20, 0, `{}`).says(gone + "6000.")
	for _, source := range []string{"columns: {n: int}", `columns: {n: int}, mistyped: "null"`} {
		newWatched(t, "format: json, "+source).get(50, 0, `{"n":1}`).get(1, 0, `{"n":"x"}`).says("").get(2, 0, `{"n":"x"}`).says(unfit)
	}
	newWatched(t, "format: json, columns: {n: int}, mistyped: convert").get(50, 0, `{"n":"1"}`).get(3, 0, `{"n":0.5}`).says(unfit)
	const csv = "format: csv, columns: {m: text, n: int}"
	newWatched(t, csv).get(50, 0, "a,1").get(3, 0, "1,a").says(unfit)
	newWatched(t, csv).get(50, 0, "a,1").get(20, 0, "a").says("records of t can no longer be read: since 50")
}

func TestAnOptionalFieldIsReportedOnlyIfItIsRenamed(t *testing.T) {
	for _, percent := range []int{1, 10, 50, 90} {
		w, r := newWatched(t, "format: json"), rand.New(rand.NewPCG(1, uint64(percent)))
		for range 3000 {
			value := `{"m":1}`
			if r.IntN(100) < percent {
				value = `{"m":1,"n":1}`
			}
			w.get(1+r.IntN(3), 0, value).says("")
		}
		if percent >= 50 {
			w.get(1, 0, `{"n":1}`).get(200, 0, `{"renamed":1}`).says("the field n of t has disappeared")
		}
		w.get(1, 0, `{"n":1}`).get(10_000, 0, `{"m":1}`).says("").get(1000, 0, `{"n":null}`).says("")
	}
}

func connectChange(op, column, kind, value string) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},{"field":%q,"type":%s}]}]},`+
		`"payload":{"op":%q,"before":{"id":1},"after":{"id":1,%[1]q:%[4]s}}}`, column, kind, op, value)
}

func TestOneRecordWithASchemaProvesAChange(t *testing.T) {
	const table, gone = "format: json, table: true, envelope: debezium, key: [id]", "the field n of t is missing from the writer's schema: since "
	with, without := connectChange("u", "n", `"int32"`, "1"), connectChange("u", "m", `"int32"`, "1")
	newWatched(t, table).get(50, 0, without).says("").get(1, 0, with).get(50, 0, connectChange("d", "n", `"int32"`, "1")).says("").get(1, 0, without).says(gone + "101")
	restarted := newWatched(t, table)
	restarted.fieldStats.Whole = false
	restarted.get(1, 0, without).says(gone + "0")

	text := connectChange("u", "n", `"string"`, `"x"`)
	newWatched(t, table).get(1, 0, with).get(1, 0, connectChange("u", "n", `"int64"`, "1")).says("").get(1, 0, text).says("the field n of t has changed its type")
	newWatched(t, table+`, columns: {n: int}, mistyped: "null"`).get(1, 0, with).get(1, 0, text).says("the field n of t no longer has a type that fits")
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, `format: json, envelope: debezium, time: $timestamp, key: [id], columns: {n: int}, mistyped: "null", where: n == 1`)}
	v.Read("a", enginetest.LoggedAt(1, 1, with), enginetest.LoggedAt(1, 1, text)).Want("1=1")

	member := func(name string) string {
		return connectChange("u", "n", `"struct","fields":[{"type":"int32","field":"`+name+`"}]`, `{"`+name+`":1}`)
	}
	newWatched(t, table+", columns: {n: {row: {a: int}}}").get(1, 0, member("a")).get(1, 0, member("b")).says("the field n.a of t is missing")
}

func TestOlderProducersAndOtherTypesOfEventsAreNoChange(t *testing.T) {
	field := func(name string) string { return enginetest.AvroOf(`{"name":"` + name + `","type":"int"}`) }
	w := newWatched(t, "format: avro", field("old"), field("n"), strings.Replace(field("old"), `"R"`, `"Other"`, 1), field("new"))
	for range 30 {
		w.get(2, 1, `{"old":1}`).get(1, 2, `{"n":1}`).get(2, 3, `{"old":1}`).says("")
	}
	w.get(1, 4, `{"new":1}`).get(1, 2, `{"n":1}`).says("the field n of t is missing from the writer's schema: since 150")
}

func TestAJobThatReadsBothNamesFollowsARename(t *testing.T) {
	const table = "format: json, envelope: debezium, key: [id], where: 'coalesce(m, n) == 1'"
	before, after := connectChange("u", "n", `"int32"`, "1"), connectChange("u", "m", `"int32"`, "null")
	newWatched(t, "table: true, "+table).get(30, 0, before).get(30, 0, after).says("").get(1, 0, connectChange("u", "o", `"int32"`, "1")).says("the field m")
	v := &enginetest.Versions{T: t, Job: enginetest.TableOf(t, "time: $timestamp, "+table)}
	v.Read("a", enginetest.LoggedAt(1, 1, before), enginetest.LoggedAt(1, 1, after)).Want("1=-")
}
