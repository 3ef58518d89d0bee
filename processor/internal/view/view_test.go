package view_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
)

func TestExpressionsReadARecordsKeyHeadersAndTimestamp(t *testing.T) {
	headers := []crdt.Header{{Key: "a.b", Value: []byte("old")}, {Key: "a.b", Value: []byte("new")}, {Key: "raw", Value: []byte{0xff}}}
	const json, csv = "format: json, time: $timestamp, key: [$key]", "format: csv, columns: {n: int}, time: {field: $timestamp, unit: s}, key: [$key]"
	for _, c := range [][4]string{
		{json, "$key", `{}`, `77 "k"`},
		{json, "$partition * 100 + $offset", `{}`, `77 310`},
		{json, `$headers["a.b"]`, `{}`, `77 "new"`},
		{json, `$headers.none`, `{}`, `77 null`},
		{json, `$headers.raw`, `{}`, `invalid $headers.raw: the field holds bytes that are not UTF-8, which can't be used here, at character 1`},
		{json, `a != null`, `{"a":{}}`, `invalid sources[0].aggregates.v: a holds an object, which can't be used here, at character 7`},
		{json, "$key", `{"$key":"member","$timestamp":"1970-01-01T00:00:01Z"}`, `1000 "member"`},
		{csv, "n + $timestamp", `1`, `77 78`},
	} {
		if got := enginetest.Seen(t, enginetest.Viewer(t, c[0], c[1], nil), log.Record{Timestamp: 77, Key: []byte("k"), Headers: headers, Value: []byte(c[2])}); got != c[3] {
			t.Errorf("%s of %s: got %s, want %s", c[1], c[2], got, c[3])
		}
	}
}

func TestExplodeMakesARowOfEachArrayElement(t *testing.T) {
	o := enginetest.Viewer(t, "format: json, explode: o.items, time: {field: t, unit: ms}, where: 'o.items.n > 0', key: [o.items.k]", "o.items.n * f", nil)
	for _, c := range [][2]string{
		{`{"t":1,"o":{"items":[{"k":1,"n":1},{"k":1,"n":0},{"n":2,"k":"\n"}]},"f":10}`, "1 10 20"},
		{`{"t":1,"o":{"items":[{"k":1,"n":1},{"n":2}]},"f":10}`, "invalid o.items[1]: the field o.items.k of the key is absent"},
		{`{"t":1,"o":{"items":[{"k":1,"n":0}]}}`, "filtered"},
		{`{"t":1,"o":{"items":[]}}`, "filtered"},
		{`{"t":1,"o":{"items":null}}`, "filtered"},
		{`{"t":1}`, "filtered"},
		{`{"t":1,"o":{"items":{"k":1,"n":1}}}`, "invalid o.items is no array"},
		{`{"t":1,"o":{"items":[` + strings.Repeat("1,", decode.MaxItems) + `1]}}`, "invalid malformed record: an array of more than 10000 elements at byte 20022"},
	} {
		if got := enginetest.Seen(t, o, log.Record{Value: []byte(c[0])}); got != c[1] {
			t.Errorf("%.80s: got %s, want %s", c[0], got, c[1])
		}
	}
	o = enginetest.Viewer(t, "format: json, explode: tags, time: {field: t, unit: ms}, key: [tags]", "tags", nil)
	if got := enginetest.Seen(t, o, log.Record{Value: []byte(`{"t":1,"tags":["a",null,2]}`)}); got != `1 "a" null 2` || o.Point().Answers != (crdt.Hash{}) {
		t.Errorf("plain elements: %s, %v", got, o.Point())
	}
}

func TestDebeziumEnvelopesAreUnwrappedWithOrWithoutDeletes(t *testing.T) {
	const members = "format: json, time: {field: $envelope.ts_ms, unit: ms}, key: [n], envelope: debezium"
	plain, deletes := enginetest.Viewer(t, members, "n", nil), enginetest.Viewer(t, members+"-with-deletes", "n + ($envelope.before.n ?? 0)", nil)
	for _, c := range [][3]string{
		{`{"op":"c","after":{"n":1},"before":null,"ts_ms":5}`, "5 1", "5 1"},
		{`null`, "filtered", "filtered"},
		{`{"schema":null,"payload":null}`, "filtered", "filtered"},
		{`{ "payload": null, "schema": null }`, "filtered", "filtered"},
		{`{"op":"d","after":null,"before":{"n":2},"ts_ms":5}`, "filtered", "5 4"},
		{`{"schema":{},"payload":{"op":"u","after":{"n":3},"before":{"n":10},"ts_ms":5}}`, "5 3", "5 13"},
		{`{"schema":{},"payload":{"op":"d","before":{"n":4},"ts_ms":5}}`, "filtered", "5 8"},
		{`{"op":"t","ts_ms":5}`, "filtered", "filtered"},
		{"", "filtered", "filtered"},
		{`{"n":1,"ts_ms":5}`, "invalid the record has no op field, so it is not a Debezium change event", "invalid the record has no op field, so it is not a Debezium change event"},
	} {
		r := log.Record{Value: append([]byte(nil), c[0]...)}
		if one, two := enginetest.Seen(t, plain, r), enginetest.Seen(t, deletes, r); one != c[1] || two != c[2] {
			t.Errorf("%s: got %s and %s, want %s and %s", c[0], one, two, c[1], c[2])
		}
	}
}

type oneSchema struct{ *schema.Schema }

func (s oneSchema) Known(id int32) (schema.Registered, bool) {
	return schema.Registered{Schema: s.Schema}, id == 1
}

// A record whose schema is not known moves no point, and points tell apart registries that give one id to two schemas.
func TestAPointWaitsForARecordsSchemaAndDependsOnIt(t *testing.T) {
	var points []crdt.Point
	for _, names := range [][2]any{{"a", "b"}, {"b", "a"}} {
		s, err := schema.Parse(schema.Avro, []schema.File{{Text: fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"int"},{"name":%q,"type":"int"}]}`, names[:]...)}})
		if err != nil {
			t.Fatal(err)
		}
		o := enginetest.Viewer(t, "format: avro, time: $timestamp, key: [a]", "a", oneSchema{s})
		if _, err := o.Judge(&log.Record{Value: []byte{0, 0, 0, 0, 2, 2, 4}}); !errors.Is(err, decode.ErrNotLookedUp) || o.Point() != crdt.FirstPoint(enginetest.Viewed, 0) {
			t.Fatalf("an unknown schema: %v, at %v", err, o.Point())
		}
		enginetest.Seen(t, o, log.Record{Value: []byte{0, 0, 0, 0, 1, 2, 4}})
		points = append(points, o.Point())
	}
	if points[0] == points[1] || points[0].Chain != points[1].Chain {
		t.Errorf("the points are %v", points)
	}
}
