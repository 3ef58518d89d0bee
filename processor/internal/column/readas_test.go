package column_test

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
)

func TestAKeyIsReadAsItsEngineDoes(t *testing.T) {
	o := enginetest.Viewer(t, "format: json, time: $timestamp, key_fields: {v: id}, read_as: {key: risingwave, types: {id: text, v: int, payload: text}}", "v", nil)
	for key, want := range map[string]string{`{"ID":"5"}`: "0 5", `{"id":5.0}`: "0 null", `{"schema":{},"payload":{"Id":6}}`: "0 6"} {
		if got := enginetest.Seen(t, o, log.Record{Key: []byte(key), Value: []byte(`{}`)}); got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}

func TestMinusZeroIsInvalidOnRequest(t *testing.T) {
	const option = "read_as: {minus_zero: invalid}"
	checkSeen(t, option, [][3]string{{"float", `-0.0`, "-0"}, {"float", `0`, "0"}, {"float", `-1`, "-1"}, {"int", `-0`, "0"}, {"{array: float}", `[-0]`, "-0"}})

	v := &enginetest.Versions{T: t}
	v.Register(schema.Avro, enginetest.AvroOf(`{"name":"r","type":{"type":"record","name":"I","fields":[{"name":"f","type":"double"}]}}`))
	for field, column := range map[string]string{"r.f": "float", "r": "{row: {f: float}}"} {
		o := enginetest.Viewer(t, "format: avro, time: $timestamp, columns: {"+field+": "+column+"}, "+option, field, v.Schemas)
		for sign, want := range map[byte]string{0: "0 ", 0x80: "invalid"} {
			record := v.Written(1, `{"r":{"f":0}}`)
			record[len(record)-1] = sign
			if got := enginetest.Seen(t, o, log.Record{Value: record}); !strings.HasPrefix(got, want) {
				t.Errorf("%s with the sign %d: got %s", field, sign, got)
			}
		}
	}
}
