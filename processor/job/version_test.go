package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// TestMaxPastIsPinned: a build that doesn't know it must not run such a job, so it is a version of its own, and only of jobs that use it.
func TestMaxPastIsPinned(t *testing.T) {
	with, past := []byte(strings.Replace(minimal, "time:", "max_past: 1d\n    time:", 1)), Pinned{"max_past", 1}
	if j := mustParse(t, minimal); slices.Contains(j.Builtins(), past) {
		t.Error("pinned by a job without it")
	}
	if j := mustParse(t, string(with)); !slices.Contains(j.Builtins(), past) || j.Inputs[0].MaxPast != 86_400_000 {
		t.Errorf("%v, %d", j.Builtins(), j.Inputs[0].MaxPast)
	}
	without := slices.DeleteFunc(Announced(), func(p Pinned) bool { return p == past })
	if _, err := ParsePinned("job.yaml", with, without); err == nil || !strings.Contains(err.Error(), "max_past") {
		t.Errorf("where it is not pinned: %v", err)
	}
}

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
	for pins, want := range map[string]string{
		"": `"most":"99.5","least":"1101.25","price":"1101.25","size":"7","double":null,"above":null,"seven":false,"text":true,"again":"1101.25","more":null`,
		"new": `"most":1101.25,"least":99.5,"price":"1101.25","size":"7","double":2202.5,"above":true,"seven":true,"text":true,` +
			`"again":"1101.25","more":1102.25`,
	} {
		var pinned []Pinned
		if pins != "" {
			pinned = Announced()
		}
		j, err := ParsePinned("job.yaml", []byte(untypedJob), pinned)
		if err != nil {
			t.Fatal(err)
		}
		cell := crdt.NewCell(j.Schema())
		for i, amount := range []string{"99.5", "1101.25"} {
			rec := make([]crdt.Value, len(j.Inputs[0].Fields))
			for f, field := range j.Inputs[0].Fields {
				rec[f] = crdt.Raw(map[string]string{"amount": amount, "code": "007"}[field.Name])
			}
			for col, a := range j.Aggregates {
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
		span := Everything()
		span.Hidden = true
		var got string
		if err := j.Rows(span, slots, func(r *Row) error {
			got = string(j.AppendRow(nil, r, false)) + fmt.Sprint(r.Hidden)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		want = `{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T01:00:00Z","key":{"code":"007"},` + want + "}false"
		if pins == "" {
			want = strings.Replace(want, "}false", "}true", 1) // "1101.25" > "1101.25" of texts
		}
		if got != want {
			t.Errorf("pinned %q:\n%s, want\n%s", pins, got, want)
		}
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
