package view_test

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
)

func TestAFunctionReadsTheTimeFieldAsItsSourceDoes(t *testing.T) {
	for form, value := range map[string]string{
		`t`:                    `"2026-03-05T10:00:00+01:00"`,
		`{field: t, unit: us}`: `1772701200000000`,
		`{field: t, layout: "02.01.2006 15:04", zone: Europe/Zurich}`: `"05.03.2026 10:00"`,
	} {
		r := enginetest.NewTrial(t, `format: json, time: `+form+`, where: "hour(t) == 9", aggregates: {a: max(timestamp(t)), b: 'max(timestamp(t, "ms"))'}`)
		r.Take(0, `{"t":`+value+`}`)
		r.Want(`"2026-03-05T09:00:00.000Z" "2026-03-05T09:00:00.000Z"`)
	}
}

func TestAFunctionReadsASchemasTimeInItsOwnUnit(t *testing.T) {
	for typ, value := range map[string]string{
		`{"type":"long","logicalType":"timestamp-micros"}`:                `172800000000`,
		`{"type":"long","logicalType":"timestamp-millis"}`:                `172800000`,
		`{"type":"int","logicalType":"date"}`:                             `2`,
		`{"type":"long","connect.name":"io.debezium.time.NanoTimestamp"}`: `172800000000000`,
		`"long"`:   `172800`,
		`"string"`: `"1970-01-03"`,
	} {
		item := `{"type":"record","name":"I","fields":[{"name":"at","type":` + typ + `}]}`
		written := enginetest.AvroOf(`{"name":"t","type":"long"},{"name":"at","type":` + typ + `},{"name":"items","type":{"type":"array","items":` + item + `}}`)
		r := enginetest.NewTrial(t, `format: avro, time: {field: t, unit: ms}, explode: items, aggregates: {a: 'max(timestamp(at, "s"))', b: 'max(timestamp(items.at, "s"))'}`, written)
		r.Take(1, `{"t":1,"at":`+value+`,"items":[{"at":`+value+`},{"at":`+strings.Replace(value, "-03", "-02", 1)+`}]}`)
		r.Want(`"1970-01-03T00:00:00.000Z" "1970-01-03T00:00:00.000Z"`)
	}
	r := enginetest.NewTrial(t, `format: protobuf, time: {field: t, unit: ms}, aggregates: {a: max(timestamp(at)), b: 'max(timestamp($timestamp, "us"))'}`,
		`syntax = "proto3"; import "google/protobuf/timestamp.proto"; message R { int64 t = 1; google.protobuf.Timestamp at = 2; }`)
	r.Take(1, `{"t":1,"at":"1970-01-03T00:00:00Z"}`)
	r.Want(`"1970-01-03T00:00:00.000Z" "1970-01-01T00:00:00.000Z"`)
}

func TestANumberWithoutAUnitIsNoTime(t *testing.T) {
	r := enginetest.NewTrial(t, `format: json, time: {field: t, unit: ms}, aggregates: {a: max(hour(at))}`)
	if v := r.Take(0, `{"t":1,"at":1772701200}`); v.Outcome != crdt.Invalid || !strings.Contains(v.Reason, `timestamp(x, "ms")`) {
		t.Errorf("%+v", v)
	}
}

func TestAnElementThatIsATimeHasItsOwnUnit(t *testing.T) {
	written := enginetest.AvroOf(`{"name":"t","type":"long"},{"name":"at","type":{"type":"array","items":{"type":"long","logicalType":"timestamp-micros"}}}`)
	r := enginetest.NewTrial(t, `format: avro, time: {field: t, unit: ms}, explode: at, aggregates: {a: 'max(timestamp(at, "us"))', b: min(day(at))}`, written)
	r.Take(1, `{"t":1,"at":[172800000000,86400000000]}`)
	r.Want(`"1970-01-03T00:00:00.000Z" 2`)
}
