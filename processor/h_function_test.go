package processor

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/sheet"
)

const processJob = `
name: parts
sources:
  - topic: rides
    format: json
    time: {field: ts, unit: ms}
    out_of_orderness: 3ms
    where: "n != 7"
    process: {call: parts.split, version: 1, takes: {n: int}, gives: {part: text, size: float}}
    key: [part, city]
    aggregates: {parts: count(), sizes: sum(size), cities: distinct(city)}
window: {tumbling: 10ms}
`

// split is the tests' function: it gives n%4 rows, and refuses -1. A size of 13 is no number.
func split(t failer, asked *sheet.Sheet) *sheet.Answer {
	gives := sheet.New([]sheet.Field{{Name: "part", Type: sheet.Text}, {Name: "size", Type: sheet.Float}})
	var rows []uint32
	var refusals []sheet.Refusal
	for i := range asked.Rows {
		n := asked.Value(i, 0).Int()
		if n == -1 {
			rows, refusals = append(rows, 0), append(refusals, sheet.Refusal{Record: uint32(i), Reason: "minus one"})
			continue
		}
		for part := range n % 4 {
			gives.Append([]crdt.Value{crdt.Text(fmt.Sprint("p", part)), crdt.Float(float64(n) / 2)})
		}
		rows = append(rows, uint32(n%4))
	}
	a, err := sheet.NewAnswer(gives.Fields, asked.Rows, gives.Columns, rows, refusals)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// takeAll feeds records in batches, and returns what they add up to.
func takeAll(t *testing.T, file string, records []log.Record, batch int) ([]crdt.Delta, crdt.Point) {
	f := NewBatcher(parseJob(t, file).Plan(), crdt.GenerationID{}, rides.Region, 1)
	if _, err := f.Add(rides, decode.Layout{}, []crdt.Point{crdt.FirstPoint(rides, 0)}); err != nil {
		t.Fatal(err)
	}
	reader, err := f.Reader(rides)
	if err != nil {
		t.Fatal(err)
	}
	preEvaluator, err := reader.PreEvaluator()
	if err != nil {
		t.Fatal(err)
	}
	var evaluated Evaluated
	for len(records) > 0 {
		n := min(batch, len(records))
		preEvaluator.Evaluate(records[:n], &evaluated)
		if asked := evaluated.Asked(); asked != nil {
			preEvaluator.Answer(&evaluated, split(t, asked))
		}
		for i := range records[:n] {
			if _, err := reader.Take(records[i].Offset, &evaluated, i); err != nil {
				t.Fatal(err)
			}
		}
		f.FoldWaiting()
		records = records[n:]
	}
	p, _ := f.Point(rides)
	return f.Flush(0).Deltas, p
}
