package encode

import (
	"bytes"
	"encoding/json"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// readBack returns what the libraries read of a row, as JSON.
func readBack(r *Rows, record []byte) ([]byte, error) {
	if r.Schema.Format == schema.Avro {
		s, err := schema.CompileAvro(r.Schema.Files)
		if err != nil {
			return nil, err
		}
		var v any
		if rest, err := s.Decode(record, &v); err != nil || len(rest) > 0 {
			return rest, err
		}
		return s.EncodeJSON(v)
	}
	d, err := Descriptor(r.Schema, r.Schema.Types[0])
	if err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(d)
	if err := proto.Unmarshal(record, m); err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
}

func TestStandardLibrariesReadTheEncodedRows(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {tumbling: 1s}, derive: {busy: "n > 1"},
sources: [{topic: t, format: json, time: t, key: [user.id, 2nd], aggregates: {n: count(), total: sum(x), mean: avg(x)}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	key := []crdt.Value{crdt.Text("é"), crdt.Null()}
	rows := []rows.Row{
		{Start: -1500, End: 1000, KeyValues: key, Values: []crdt.Value{crdt.Int(2), crdt.Int(-7), crdt.Int(3), crdt.Bool(false)}, Revision: 2, Complete: true},
		{Start: crdt.MinTime, End: crdt.MaxTime, KeyValues: key, Values: []crdt.Value{crdt.Int(0), crdt.Big("18446744073709551616"), crdt.Null(), crdt.Bool(true)}},
		{Start: 0, End: 1000, KeyValues: key, Revision: 3, Complete: true, Hidden: true},
	}
	for format, wants := range map[schema.Format][]string{
		schema.Avro: {
			`{"window_start":-1500,"window_end":1000,"key":{"user_id":"é","_2nd":null},"n":2,"total":-7,"mean":3,"busy":false,"revision":2,"complete":true,"retracted":false}`,
			`{"window_start":null,"window_end":null,"key":{"user_id":"é","_2nd":null},"n":0,"total":18446744073709551616,"mean":null,"busy":true,"revision":0,"complete":false,"retracted":false}`,
			`{"window_start":0,"window_end":1000,"key":{"user_id":"é","_2nd":null},"n":null,"total":null,"mean":null,"busy":null,"revision":3,"complete":false,"retracted":true}`},
		schema.Protobuf: {
			`{"window_start":"1969-12-31T23:59:58.500Z","window_end":"1970-01-01T00:00:01Z","key":{"user_id":{"text_value":"é"}},"revision":"2","complete":true,"n":"2","total":{"int_value":"-7"},"mean":3,"busy":false}`,
			`{"key":{"user_id":{"text_value":"é"}},"n":"0","total":{"float_value":18446744073709551616},"busy":true}`,
			`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:01Z","key":{"user_id":{"text_value":"é"}},"revision":"3","retracted":true}`},
	} {
		r, err := NewRows(j.Last(), format)
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range wants {
			record, err := r.Append(nil, &rows[i])
			if err != nil {
				t.Fatal(err)
			}
			if got, err := readBack(r, record); err != nil || !bytes.Equal(canonical(got), canonical([]byte(want))) {
				t.Errorf("%s: got %s, %v; want %s", format, got, err, want)
			}
		}
	}
}

func TestTheRowsOfALaterStageHaveShardAndSweep(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, sources: [{stage: a, key: [], aggregates: {m: count()}}],
stages: {a: {window: {tumbling: 1s}, sources: [{topic: t, format: json, time: t, key: [k], aggregates: {n: count()}}]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	rows := []rows.Row{{End: 1000, Values: []crdt.Value{crdt.Int(2)}, Revision: 5}, {Start: 2000, End: 2000, Sweep: 1000, Revision: 6, Hidden: true}}
	for format, wants := range map[schema.Format][]string{
		schema.Avro: {
			`{"window_start":0,"window_end":1000,"key":{},"m":2,"revision":5,"complete":false,"retracted":false,"shard":"3/8","sweep":null}`,
			`{"window_start":2000,"window_end":2000,"key":{},"m":null,"revision":6,"complete":false,"retracted":true,"shard":"3/8","sweep":1000}`},
		schema.Protobuf: {
			`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:01Z","key":{},"m":"2","revision":"5","shard":"3/8"}`,
			`{"window_start":"1970-01-01T00:00:02Z","window_end":"1970-01-01T00:00:02Z","key":{},"revision":"6","retracted":true,"shard":"3/8","sweep":"1970-01-01T00:00:01Z"}`},
	} {
		r, err := NewRows(j.Last(), format)
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range wants {
			record, err := r.Append(nil, &rows[i])
			if err != nil {
				t.Fatal(err)
			}
			got, err := readBack(r, r.AppendShard(record, "3/8", &rows[i], rows[i].Hidden))
			if err != nil || !bytes.Equal(canonical(got), canonical([]byte(want))) {
				t.Errorf("%s: got %s, %v; want %s", format, got, err, want)
			}
		}
	}
}

// canonical returns JSON with sorted members, or nil.
func canonical(text []byte) []byte {
	var v any
	if json.Unmarshal(text, &v) != nil {
		return nil
	}
	out, _ := json.Marshal(v)
	return out
}
