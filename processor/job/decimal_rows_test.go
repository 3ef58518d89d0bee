package job

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAColumnIsDecimalWhereTheFileTellsItsScale(t *testing.T) {
	j, err := LoadJob("job.yaml", []byte(`
name: a
sources:
  - topic: t
    format: json
    time: ts
    key: {both: "decimal(k, 1)", beside_int: "decimal(k, 1)", beside_any: "decimal(k, 1)", beside_text: "decimal(k, 1)"}
    aggregates:
      n: count()
      total: sum(decimal(x, 2))
      mean: avg(decimal(x, 2))
      spread: stddev(decimal(x, 2))
      kinds: distinct(decimal(x, 2))
      latest: last(decimal(x, 2) * int(y) * 0.5)
      loose: sum(decimal(x, 2) * y)
      fine: avg(decimal(x, 38))
      pieces: sum(int(y))
  - topic: u
    format: json
    time: ts
    key: {both: "decimal(k, 3)", beside_int: int(k), beside_any: k, beside_text: string(k)}
    aggregates: {m: count()}
derive:
  same: latest
  share: total / pieces
  scaled: both * share
  rounded: round(mean, 1)
  whole: div(total, 2)
  inexact: total * spread
  twice: n * 2
  count: n
window: {tumbling: 1m}
`))
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, c := range slices.Concat(j.Last().KeyColumns(), j.Last().ValueColumns()) {
		if got += fmt.Sprintf(" %s:%s", c.Name, c.Type); c.Type == plan.RowDecimal {
			got += fmt.Sprint(c.Scale)
		}
	}
	const want = " both:decimal3 beside_int:decimal1 beside_any:any beside_text:any n:int total:decimal2 mean:decimal8 spread:float kinds:int latest:decimal3" +
		" loose:number fine:float pieces:number m:int same:decimal3 share:decimal8 scaled:decimal11 rounded:decimal1 whole:int inexact:number twice:number count:number"
	if got != want {
		t.Errorf("got %s\nwant%s", got, want)
	}

	var key []byte
	for range j.Last().Key {
		key = crdt.DecimalOf(50, 2).AppendKey(key)
	}
	values, err := j.Last().DecodeKey(key)
	if got := string(rows.NewJSON(j.Last()).AppendKey(nil, values)); err != nil || got != `{"both":0.500,"beside_int":0.5,"beside_any":0.5,"beside_text":0.5}` {
		t.Errorf("the key is %s: %v", got, err)
	}
}

func TestAFoldTakesADecimalAsItsParameterSays(t *testing.T) {
	j, err := LoadJob("job.yaml", []byte(`
name: a
sources:
  - {topic: t, format: json, time: ts, key: [k], takes: {t: text, i: int, f: float}, with: {t: "decimal(x, 2)", i: "decimal(x, 2)", f: "decimal(x, 2)"}}
fold: {call: p.f, version: 1, gives: {n: int}, forget_after: 1h}
emit: {sinks: [{kafka: {topic: out}}]}
`))
	if err != nil {
		t.Fatal(err)
	}
	record := slices.Repeat([]crdt.Value{crdt.DecimalOf(-190, 2)}, len(j.Last().Inputs[0].Fields))
	packed, err := j.Fold.Events[0].Pack(record)
	if want := crdt.AppendValues(nil, crdt.Text("-1.90"), crdt.Int(-1), crdt.Float(-1.9)); err != nil || packed.Text() != string(want) {
		t.Errorf("the event is %x, not %x: %v", packed.Text(), want, err)
	}
}
