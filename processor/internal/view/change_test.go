package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
)

func TestElementsCountAlthoughNothingReadsThem(t *testing.T) {
	for format, schemas := range map[string][]string{
		"json":     nil,
		"avro":     {enginetest.AvroOf(`{"name":"items","type":["null",{"type":"array","items":"double"}]}`)},
		"protobuf": {`syntax = "proto3"; message R { repeated double items = 1; }`},
	} {
		source := enginetest.AnyTime + "key: [$partition], explode: items, aggregates: {n: count()}, format: " + format
		r := enginetest.NewTrial(t, source, schemas...)
		for _, object := range []string{`{"items":[1,"NaN"]}`, `{"items":[]}`, `{"items":[3]}`} {
			r.Take(int32(len(schemas)), object)
		}
		r.Want("3")
	}
}

func TestFirstAndLastGoByTheOrderOfElements(t *testing.T) {
	const source = enginetest.AnyTime + "format: json, key: [$partition], explode: a, aggregates: {f: first(a), l: last(a), n: count(a)}"
	r := enginetest.NewTrial(t, source)
	r.Take(0, `{"a":[null,5,9,1,3,null]}`)
	r.Want("5 3 4")
	r = enginetest.NewTrial(t, enginetest.AnyTime+"format: json, key: [a.k], explode: a, aggregates: {l: last(a.n)}")
	r.Take(0, `{"a":[{"k":1,"n":7},{"k":2,"n":8},{"k":1,"n":6}]}`)
	if rows := r.Last.Made.Rows; !rows[0].Args[0].IsNull() || rows[1].Args[0] != crdt.Int(8) || rows[2].Args[0] != crdt.Int(6) {
		t.Errorf("each key has a last element of its own: %v", rows)
	}
}

func TestDebeziumsTextsCompareAsNumbers(t *testing.T) {
	const source = enginetest.Changes + `format: json, key: [$partition], aggregates: {hi: max(n), lo: min(n), last: last(n), joined: 'last(n + n)', code: max(code),
		rises: 'sum(n > ($envelope.before.n ?? "0") ? 1 : 0)'}`
	r := enginetest.NewTrial(t, source)
	r.Take(0, `{"op":"c","after":{"n":"9.90","code":"007"}}`)
	r.Take(0, `{"op":"u","before":{"n":"9.90"},"after":{"n":"100.50","code":"007"}}`)
	r.Want(`100.5 9.9 "100.50" "100.50100.50" "007" 2`)
	r = enginetest.NewTrial(t, enginetest.Changes+"format: json, where: 'n > 10', key: [n], aggregates: {total: sum(n)}")
	r.Take(0, `{"op":"c","after":{"n":"9.90"}}`)
	r.Take(0, `{"op":"c","after":{"n":"10.25"}}`)
	r.Take(0, `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[
		{"field":"n","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"1"}}]}]},"payload":{"op":"c","after":{"n":"A94="}}}`)
	r.Want("109.25")
}

func TestTextsThatAreComparedWronglyAreDoubted(t *testing.T) {
	for _, c := range [][3]string{
		{enginetest.AnyTime, `{"n":"9.90"}`, "max(n) compares texts that spell numbers"},
		{enginetest.AnyTime, `{"n":"2024-03-05"}`, ""},
		{enginetest.Changes, `{"op":"c","after":{"n":"A94="}}`, "n is compared as a text, and looks like a decimal in base64"},
		{enginetest.Changes, `{"op":"u","after":{"n":"Bern"}}`, ""},
	} {
		v := enginetest.NewTrial(t, c[0]+"format: json, key: [$partition], aggregates: {hi: max(n)}").Take(0, c[1])
		if v.Outcome != crdt.Counted || !strings.HasPrefix(v.Reason, c[2]) || c[2] == "" && v.Reason != "" {
			t.Errorf("%s: %+v, want %q", c[1], v, c[2])
		}
	}
}

func TestAnEventNeverHasDebeziumsPlaceholder(t *testing.T) {
	const source, unchanged = enginetest.Changes + "format: json, key: [$partition], ", `{"n":"__debezium_unavailable_value"}`
	r := enginetest.NewTrial(t, source+"aggregates: {last: last(n)}")
	r.Gives(0, `{"op":"u","after":`+unchanged+`}`, "!n has Debezium's placeholder")
	r.Gives(0, `{"op":"d","before":`+unchanged+`}`, "null")
	r = enginetest.NewTrial(t, source+"columns: {n: {array: text}}, aggregates: {last: last(n)}")
	r.Gives(0, `{"op":"u","after":{"n":["__debezium_unavailable_value"]}}`, "!n has Debezium's placeholder")
	r = enginetest.NewTrial(t, source+`aggregates: {last: 'last(n == "__debezium_unavailable_value" ? "same" : n)'}`)
	r.Gives(0, `{"op":"u","after":`+unchanged+`}`, `"same"`)
}

func TestAnEventWithANullThatMayBeAnUnchangedArrayIsInvalid(t *testing.T) {
	for _, c := range []struct {
		item, change string
		invalid      bool
	}{
		{"float", `{"op":"u","before":null,"after":{"n":null}}`, true},
		{"float", `{"schema":{},"payload":{"op":"u","before":null,"after":{"n":null}}}`, true},
		{"float", `{"schema":{},"payload":{"op":"u","before":{"n":[1.5]},"after":{"n":null}}}`, false},
		{"float", `{"op":"u","before":null,"after":{"n":[1.5]}}`, false},
		{"float", `{"op":"c","before":null,"after":{"n":null}}`, false},
		{"text", `{"op":"u","before":null,"after":{"n":null}}`, false},
	} {
		source := enginetest.Changes + "format: json, columns: {n: {array: " + c.item + "}}, key: [$partition], aggregates: {last: last(n)}"
		v := enginetest.NewTrial(t, source).Take(0, c.change)
		if (v.Outcome == crdt.Invalid) != c.invalid || strings.Contains(v.Reason, "REPLICA IDENTITY FULL") != c.invalid {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}

func TestChangesThatASumDoesNotFollowAreDoubted(t *testing.T) {
	const source = enginetest.Changes + `key: [k], where: 'k != "shut"', aggregates: {n: 'sum(($envelope.after.n ?? 0) - ($envelope.before.n ?? 0))'}, format: `
	const row = `{"type":"record","name":"V","fields":[{"name":"k","type":["null","string"]},{"name":"n","type":["null","int"]}]}`
	envelope := enginetest.AvroOf(`{"name":"op","type":"string"},{"name":"before","type":["null",` + row + `]},{"name":"after","type":["null","V"]}`)
	for id, r := range []*enginetest.Trial{enginetest.NewTrial(t, source+"json"), enginetest.NewTrial(t, source+"avro", envelope)} {
		for _, c := range [][4]string{
			{"c", `null`, `{"k":"a","n":1}`, ""},
			{"u", `{"k":"a","n":1}`, `{"k":"a","n":2}`, ""},
			{"u", `null`, `{"k":"a","n":3}`, view.NoBefore},
			{"u", `{"k":"a","n":null}`, `{"k":"a","n":2}`, ""},
			{"u", `{"k":"a","n":2}`, `{"k":"b","n":2}`, view.KeyMoves},
			{"u", `{"k":"b","n":2}`, `{"k":"shut","n":2}`, view.WhereMoves},
			{"d", `{"k":null,"n":null}`, `null`, view.PartialBefore},
			{"d", `{"k":"a","n":2}`, `null`, ""},
			{"t", `null`, `null`, view.ErrTruncate.Error()},
			{"c", `null`, `{"k":"a","n":1}`, ""},
		} {
			if v := r.Take(int32(id), fmt.Sprintf(`{"op":%q,"before":%s,"after":%s}`, c[0], c[1], c[2])); v.Reason != c[3] {
				t.Errorf("%s, %s: %+v", r.Job.Last().Inputs[0].Format, c, v)
			}
			if stops := r.Last.Objection != ""; stops != (c[3] == view.NoBefore || c[0] == "t") {
				t.Errorf("%s, %s: the partition stops: %t", r.Job.Last().Inputs[0].Format, c, stops)
			}
		}
	}
	sparse := enginetest.NewTrial(t, source+"json")
	if sparse.Take(0, `{"op":"u","before":{"id":1},"after":{"id":1,"k":"a","n":2}}`); sparse.Last.Objection != "" {
		t.Errorf("an old row without its nulls stops the partition: %s", sparse.Last.Objection)
	}
	counts := enginetest.NewTrial(t, enginetest.Changes+"format: json, key: [k], aggregates: {n: count()}")
	for _, before := range []string{`null`, `{"k":"a"}`} {
		if v := counts.Take(0, `{"op":"u","before":`+before+`,"after":{"k":"b"}}`); v.Reason != "" {
			t.Errorf("a job that counts changes hears %q", v.Reason)
		}
	}
}

func timesOf(name string) string {
	return enginetest.AvroOf(`{"name":"t","type":{"type":"long","connect.name":"io.debezium.time.` + name + `"}},{"name":"f","type":"float"}`)
}

func TestAChangedUnitWithoutASchemaIsDoubted(t *testing.T) {
	for aggregate, want := range map[string]string{"count()": "", "max(t)": "t was local-timestamp-millis and is local-timestamp-micros now"} {
		r := enginetest.NewTrial(t, "format: avro, time: {field: t, unit: us}, key: [f], aggregates: {v: "+aggregate+"}", timesOf("Timestamp"), timesOf("MicroTimestamp"))
		one, two := r.Take(1, `{"t":5000,"f":0}`), r.Take(2, `{"t":5000000,"f":0}`)
		if one.Time != 5000 || two.Time != 5000 || one.Reason != "" || !strings.HasPrefix(two.Reason, want) || want == "" && two.Reason != "" {
			t.Errorf("%s: %+v, then %+v", aggregate, one, two)
		}
	}
}

func TestALocalTimestampIsOfTheJobsZone(t *testing.T) {
	r := enginetest.NewTrial(t, "format: avro, time: {field: t, zone: Europe/Zurich}, key: [f], aggregates: {v: count()}", timesOf("MicroTimestamp"))
	if v := r.Take(1, `{"t":7200000000,"f":0}`); v.Time != 3_600_000 {
		t.Errorf("%+v", v)
	}
}

func BenchmarkChange(b *testing.B) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {global: true}, sources: [{topic: t, format: json, envelope: debezium-with-deletes,
time: {field: $envelope.source.ts_ms, unit: ms}, max_future: none, key: [k], aggregates: {n: 'sum(($envelope.after.n ?? 0) - ($envelope.before.n ?? 0))'}}]}`))
	if err != nil {
		b.Fatal(err)
	}
	o, err := operator.New(j.First(), enginetest.Viewed, input.DeclaredLayout(&j.Last().Inputs[0]), crdt.FirstPoint(enginetest.Viewed, 0))
	r := log.Record{Value: []byte(`{"op":"u","before":{"id":1,"k":"Bern","n":100},"after":{"id":1,"k":"Bern","n":130},"source":{"table":"t","ts_ms":1709629200000}}`)}
	for err == nil && b.Loop() {
		_, err = o.Judge(&r)
		r.Offset++
	}
	if err != nil {
		b.Fatal(err)
	}
}
