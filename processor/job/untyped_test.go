package job

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

const untypedJob = `
name: sales
sources:
  - topic: sales
    format: csv
    time: time
    key: [code]
    aggregates: {most: max(amount), least: min(amount), price: last(amount), size: last("7")}
window: {tumbling: 1h}
derive: {double: "price * 2", above: "price > 10", seven: "code == 7", text: 'size < "8"', again: price, more: "again + 1"}
having: "price > least"
`

// What first and last keep of a column without a type, and what a key is, stay the texts that were written,
// and are numbers where derive and having compute with them.
func TestUntypedResultsStayTextsAndComputeAsNumbers(t *testing.T) {
	j, err := LoadJob("job.yaml", []byte(untypedJob))
	if err != nil {
		t.Fatal(err)
	}
	cell := crdt.NewCell(j.Last().Schema())
	for i, amount := range []string{"99.5", "1101.25"} {
		rec := make([]crdt.Value, len(j.Last().Inputs[0].Fields))
		for f, field := range j.Last().Inputs[0].Fields {
			rec[f] = crdt.Raw(map[string]string{"amount": amount, "code": "007"}[field.Name])
		}
		for col, a := range j.Last().Aggregation().Aggregates {
			v, err := a.Arg.Eval(rec)
			if err == nil {
				v, err = crdt.Check(a.Op, v)
			}
			if err != nil {
				t.Fatal(err)
			}
			cell.Add(col, v, crdt.Order{Time: int64(i), Source: &crdt.Source{Region: "here", Topic: "sales"}})
		}
		cell.Touch(int64(i))
	}
	slots := &oneSlot{slot: crdt.Slot{Time: 3_600_000, Key: crdt.Text("007").AppendKey(nil)}, cell: cell.AppendTo(nil)}
	span := rows.Everything()
	span.Hidden = true
	var got string
	if err := rows.NewMaker(j.Last()).Rows(span, slots, func(r *rows.Row) error {
		got = string(rows.NewJSON(j.Last()).AppendRow(nil, r, false)) + fmt.Sprint(r.Hidden)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	const want = `{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T01:00:00Z","key":{"code":"007"},` +
		`"most":1101.25,"least":99.5,"price":"1101.25","size":"7","double":2202.5,"above":true,"seven":true,"text":true,"again":"1101.25","more":1102.25}false`
	if got != want {
		t.Errorf("got\n%s, want\n%s", got, want)
	}
}

type oneSlot struct {
	slot crdt.Slot
	cell []byte
	at   int
}

func (o *oneSlot) Next() bool      { o.at++; return o.at == 1 }
func (o *oneSlot) Slot() crdt.Slot { return o.slot }
func (o *oneSlot) Cell() []byte    { return o.cell }
func (o *oneSlot) Err() error      { return nil }
