package evaluator_test

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/outcome"
)

func noted(key, value string, notes ...string) *log.Record {
	r := &log.Record{Timestamp: 1, Key: []byte(key), Value: []byte(value)}
	for i := 0; i < len(notes); i += 2 {
		r.Headers = append(r.Headers, crdt.Header{Key: notes[i], Value: []byte(notes[i+1])})
	}
	return r
}

// judge is Operator.Judge, and also returns what was evaluated.
func judge(o *operator.Operator, r *log.Record) (outcome.Decision, *evaluator.Result, error) {
	l := o.Evaluate(r)
	v, err := o.Settle(r.Offset, l)
	return v, l, err
}

func twoLongs(first, second string) string {
	return fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"long"},{"name":%q,"type":"long"}]}`, first, second)
}

func TestARecordIsReadByTheSchemaThatItsLogTells(t *testing.T) {
	for _, test := range []struct {
		schema string
		fare   int64
		doubt  string
	}{
		{twoLongs("fare", "zone"), 1, ""},
		{"", 2, evaluator.SchemaLost},
	} {
		o := enginetest.NewOperator(t, `{name: j, window: {tumbling: 1s}, schemas: {r.avsc: '`+twoLongs("zone", "fare")+`'},
			sources: [{topic: rides, format: avro, schema: r.avsc, time: $timestamp, key: [zone], aggregates: {n: sum(fare)}}]}`)
		v, l, err := judge(o, noted("", "\x02\x04", log.SchemaNote, test.schema))
		if err != nil || v.Reason != test.doubt || l.Args[0].Int() != test.fare {
			t.Errorf("%+v: got %+v, %v, %v", test, v, l.Args, err)
		}
		if _, l, err := judge(o, &log.Record{Offset: 1, Timestamp: 1, Value: []byte{2, 4}}); err != nil || l.Args[0].Int() != 2 {
			t.Errorf("%+v: the next record, without notes, gives %v, %v", test, l.Args, err)
		}
	}
}

func TestATableFollowsTheKeysAndDeletesThatItsLogTells(t *testing.T) {
	inAvro := noted("AA4=", "", log.KeyNote, "\x00\x0e", log.KeySchemaNote, twoLongs("x", "id"), log.DeleteNote, "")
	for members, r := range map[string]*log.Record{
		"upsert, format: json, key: {id: int($key)}":          noted("Nw==", "", log.KeyNote, "7", log.DeleteNote, ""),
		"debezium, format: avro, time: $timestamp, key: [id]": inAvro,
		"upsert, format: avro, key: [id]":                     inAvro,
	} {
		o := enginetest.NewOperator(t, "{name: t, sources: [{topic: rides, table: true, envelope: "+members+"}], select: {n: n}}")
		v, l, err := judge(o, r)
		if err != nil || v.Outcome != crdt.Counted || !l.Version.Deletes || string(o.Slot().Key) != string(crdt.Int(7).AppendKey(nil)) {
			t.Errorf("%s: %+v, %v, the key %q", members, v, err, o.Slot().Key)
		}
	}
}

func TestARowThatRunHasPrintedIsAnotherJobsRow(t *testing.T) {
	o := enginetest.NewOperator(t, "{name: t, sources: [{topic: rides, format: json, table: true, envelope: rows}], select: {z: zone, n: n}}")
	v, l, err := judge(o, &log.Record{Timestamp: log.NoTimestamp, Value: []byte(`{"key":{"zone":"a","n":1},"n":2}`)})
	if err != nil || v.Outcome != crdt.Counted || l.Args[0].Text() != "a" || l.Args[1].Int() != 2 {
		t.Errorf("%+v, %v, %v", v, err, l.Args)
	}
}
