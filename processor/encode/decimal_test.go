package encode

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestStandardLibrariesReadDecimalsListsAndTimes(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {global: true}, sources: [{topic: t, format: json, time: t, key: [id],
  aggregates: {total: "sum(decimal(x, 2))", pair: "last(row(a, b))", seen: "max(timestamp(at))", sum: sum(x), any: last(x)}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	id, _ := crdt.ParseDecimal("123456789012345678901234567891")
	pair := crdt.ListOf(crdt.Text("a"), crdt.DecimalOf(30, 2))
	row := rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, KeyValues: []crdt.Value{id},
		Values: []crdt.Value{crdt.DecimalOf(-129, 2), pair, crdt.Text("1969-12-31T23:59:59.999Z"), crdt.DecimalOf(3, 1), crdt.DecimalOf(7, 0)}}
	for format, want := range map[schema.Format]struct{ declares, row string }{
		schema.Avro: {`{"name":"total","type":["null",{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}]`,
			`{"window_start":null,"window_end":null,"key":{"id":"123456789012345678901234567891"},"total":"ÿ\u007f","pair":"[\"a\",0.30]",
			"seen":-1,"sum":0.3,"any":7,"revision":0,"complete":false,"retracted":false}`},
		schema.Protobuf: {`.confluent.type.Decimal total = 10 [(confluent.field_meta) = {params: [{key: "precision", value: "38"}, {key: "scale", value: "2"}]}]`,
			`{"key":{"id":{"text_value":"123456789012345678901234567891"}},"total":{"value":"/38=","precision":3,"scale":2},"pair":"[\"a\",0.30]",
			"seen":"1969-12-31T23:59:59.999Z","sum":{"float_value":0.3},"any":{"int_value":"7"}}`},
	} {
		r, err := NewRows(j.Last(), format)
		if err != nil {
			t.Fatal(err)
		}
		if text := r.Schema.Files[0].Text; !strings.Contains(text, want.declares) {
			t.Errorf("the schema is %s", text)
		}
		record, err := r.Append(nil, &row)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readBack(r, record); err != nil || !bytes.Equal(canonical(got), canonical([]byte(want.row))) {
			t.Errorf("%s: got %s, %v; want %s", format, got, err, want.row)
		}
	}
}

func TestAJobReadsTheDecimalsOfRowsBackExactly(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {global: true},
  sources: [{topic: t, format: json, time: t, key: {id: "decimal(id, 2)"}, aggregates: {total: "sum(decimal(x, 2))"}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, format := range []schema.Format{schema.Avro, schema.Protobuf} {
		r, err := NewRows(j.Last(), format)
		if err != nil {
			t.Fatal(err)
		}
		d, err := decode.NewBinary(decode.Schemas{Format: format, Writer: r.Schema.Types[0], Exact: true}, [][]string{{"key", "id"}, {"total"}})
		if err != nil {
			t.Fatal(err)
		}
		for _, digits := range []string{"0.00", "1.28", "-1.28", "-92233720368547758.09", strings.Repeat("9", 60) + ".10"} {
			v, _ := crdt.ParseDecimal(digits)
			record, err := r.Append(nil, &rows.Row{End: crdt.MaxTime, KeyValues: []crdt.Value{v}, Values: []crdt.Value{v}})
			read := decode.NewRow(2)
			if err != nil || d.Decode(record, read) != nil || !slices.Equal(read.Values, []crdt.Value{v, v}) {
				t.Errorf("%s: %s is read as %s, %v", format, digits, crdt.ListOf(read.Values...).AppendJSON(nil), err)
			}
		}
	}
}
