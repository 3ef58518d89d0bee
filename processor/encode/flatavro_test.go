package encode

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAStringIsWrittenAsAnAvroEnum(t *testing.T) {
	j, err := job.LoadJob("x.yaml", []byte(`name: x
sources: [{topic: orders, format: json, time: ts}]
select: {state: string(state)}
emit:
  sinks:
    - kafka:
        topic: states
        format: avro
        form: append
        columns: {state: text}
        avro_schema: '{"type":"record","name":"r","fields":[{"name":"state","type":["null",{"type":"enum","name":"e","symbols":["NEW","SENT","PAID"]}]}]}'
`))
	if err != nil {
		t.Fatal(err)
	}
	pinned, err := job.Load("x.yaml", j.File, job.PinsOf(j))
	if err != nil {
		t.Fatal(err)
	}
	_, flat, err := NewFlat(pinned.Last(), pinned.Emit.Sinks[0].(sinks.KafkaSink))
	if err != nil {
		t.Fatal(err)
	}
	for v, want := range map[crdt.Value]string{crdt.Text("PAID"): "\x02\x04", crdt.Text("NEW"): "\x02\x00", crdt.Null(): "\x00"} {
		if got, err := flat.Append(nil, &rows.Row{Values: []crdt.Value{v}}); string(got) != want || err != nil {
			t.Errorf("%v is %q, %v; want %q", v, got, err, want)
		}
	}
	if _, err := flat.Append(nil, &rows.Row{Values: []crdt.Value{crdt.Text("paid")}}); err == nil || !strings.Contains(err.Error(), "only NEW, SENT, PAID") {
		t.Errorf("another symbol: %v", err)
	}
}
