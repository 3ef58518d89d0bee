package bounded

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sheet"
)

const evenJob = `
name: even
sources:
  - topic: numbers
    format: json
    time: {field: ts, unit: ms}
    process: {call: numbers.even, version: 1, takes: {n: int}, gives: {half: int}}
    key: [half]
    aggregates: {count: count()}
window: {global: true}
`

// even gives half of even numbers. It refuses 13, and has no answer for the number in `deadly`.
type even struct{ deadly int64 }

func (e even) Call(_ context.Context, p *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	halves := sheet.New([]sheet.Field{{Name: "half", Type: sheet.Int}})
	rows := make([]uint32, asked.Rows)
	var refusals []sheet.Refusal
	for i := range rows {
		switch n := asked.Value(i, 0).Int(); {
		case n == e.deadly:
			return nil, fmt.Errorf("%s: %w", p.Call(), &sheet.Fault{Record: i, What: "no answer"})
		case n == 13:
			refusals = append(refusals, sheet.Refusal{Record: uint32(i), Reason: "unlucky"})
		case n%2 == 0:
			halves.Append([]crdt.Value{crdt.Int(n / 2 % 2)})
			rows[i] = 1
		}
	}
	return sheet.NewAnswer(halves.Fields, asked.Rows, halves.Columns, rows, refusals)
}

func TestARunCountsAFunctionsRowsAndReportsItsFailures(t *testing.T) {
	var text strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&text, "{\"ts\":%d,\"n\":%d}\n", i, i)
	}
	name := filepath.Join(t.TempDir(), "numbers")
	if err := os.WriteFile(name, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Job: parse(t, evenJob), Inputs: []Input{{Region: DefaultRegion, Topic: "numbers", File: name}}, RecordTime: log.NoTimestamp}
	if _, err := New(cfg); !errors.Is(err, ErrNoFunctions) || !strings.Contains(err.Error(), "numbers.even") {
		t.Errorf("without a processor: %v", err)
	}
	cfg.Functions = even{deadly: -1}
	r, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	stats, err := r.Read(t.Context())
	if err != nil || stats.Filtered != 4999 || stats.Invalid != 1 {
		t.Errorf("%+v, %v", stats, err)
	}
	if left := r.LeftOut(); len(left) != 1 || left[0].Line != 14 || !strings.Contains(left[0].Reason, "refused it: unlucky") {
		t.Errorf("left out: %+v", left)
	}
	var got string
	if err := r.Rows(func(row *rows.Row) error {
		got += string(rows.NewJSON(cfg.Job.Last()).AppendRow(nil, row, false))
		return nil
	}); err != nil || !strings.Contains(got, `{"half":0},"count":2500}`) || !strings.Contains(got, `{"half":1},"count":2500}`) {
		t.Errorf("rows %s, %v", got, err)
	}
	cfg.Functions = even{deadly: 9000}
	if r, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	if _, err = r.Read(t.Context()); err == nil || !strings.HasSuffix(err.Error(), "numbers line 9001: numbers.even: no answer") {
		t.Errorf("a record without an answer: %v", err)
	}
}

func TestRowsOfAFoldSaysToCallFold(t *testing.T) {
	name := filepath.Join(t.TempDir(), "numbers")
	if err := os.WriteFile(name, []byte(`{"ts":1,"n":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	j := parse(t, `{name: a, sources: [{topic: t, format: json, time: {field: ts, unit: ms}, key: [n], takes: {n: int}}], fold: {call: p.f, version: 1, gives: {x: int}}}`)
	r, err := New(Config{Job: j, Inputs: []Input{{Region: DefaultRegion, Topic: "t", File: name}}, RecordTime: log.NoTimestamp})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Rows(func(*rows.Row) error { return nil }); err == nil || !strings.Contains(err.Error(), "call Fold") {
		t.Errorf("got %v", err)
	}
}

func TestTheTimeFieldIsATimeBehindAFunctionToo(t *testing.T) {
	cfg := config(t, [][]byte{[]byte(`{"ts":7000,"n":2}`)})
	cfg.Job = parse(t, strings.NewReplacer("topic: numbers", "topic: rides", "[half]", "{half: half, s: second(ts)}").Replace(evenJob))
	cfg.Functions = even{deadly: -1}
	if rows, _ := resultOf(t, cfg); !strings.Contains(rows, `{"half":1,"s":7}`) {
		t.Error(rows)
	}
}
